import assert from 'node:assert/strict';
import { readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { hostDirectory } from '../../deploy/lab/init.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { converged, eventually, listNodes, onHost, openOwnCluster, tryTsctl, tsctl, type Cluster } from './cluster.ts';

let cluster: Cluster;
const manager = `${lab.mainAddress('h1')}:2377`;

before(async () => (cluster = await openOwnCluster('clone', { hostCount: 3, managerCount: 1 })));
after(() => lab.down(cluster.lab));

/** Boots h3 from a copy of a running host's disk, and waits until it is refused. */
async function cloneToH3(original: string): Promise<void> {
  const disk = (host: string): string => join(hostDirectory(cluster.lab, host), 'lib');
  await lab.powerOff(cluster.lab, 'h3');
  await rm(disk('h3'), { recursive: true });
  await onHost(cluster, original, ['cp', '-a', disk(original), disk('h3')]);
  await lab.powerOn(cluster.lab, 'h3', 'agent');
  await refused('h3');
}

function refused(host: string): Promise<void> {
  return eventually(`${host} is refused`, async () =>
    /a copy of this disk is node .*tsctl cluster leave.*may hold the newest data/.test(
      (await tryTsctl(cluster, ['node', 'ls'], { on: host })).stderr,
    ),
  );
}

async function readyAt(id: string | undefined, host: string): Promise<void> {
  await eventually(`node ${id} is ready on ${host}`, async () => {
    const status = (await listNodes(cluster)).find((node) => node.id === id)?.status;
    return status?.state === 'READY' && status.address === lab.mainAddress(host);
  });
}

async function generationOf(disk: string): Promise<number> {
  const claim = JSON.parse(await readFile(join(disk, 'agent/host-claim.json'), 'utf8')) as { generation: number };
  return claim.generation;
}

function writeThroughH3(label: string): Promise<void> {
  return eventually(
    `h3 sets the label ${label}`,
    async () => (await tryTsctl(cluster, ['node', 'update', '--label-add', label, 'h1'], { on: 'h3' })).code === 0,
  );
}

test('a manager that is restored from a snapshot rejoins under a new Raft ID, and its volume waits for the user', async () => {
  const voterId = async (host: string): Promise<unknown> => {
    const node = (await listNodes(cluster)).find(({ description }) => description.hostname === host);
    return node?.status.state === 'READY' && node.manager?.voter === true && node.manager.raftId;
  };
  await tsctl(cluster, ['node', 'promote', 'h2', 'h3']);
  const flags = ['--constraint', 'node.hostname==h3', '--mount', 'src=rows,dst=/data', '--stop-signal', 'KILL'];
  const command = ['sh', '-c', 'echo row >>/data/rows; exec sleep 3600'];
  const image = await pushImage(cluster.lab, { name: 'test/rows:1', programs: [], command });
  await tsctl(cluster, ['service', 'create', '-d', '--name', 'db', ...flags, image]);
  await converged(cluster, 'db', 1);
  await eventually('three managers vote', async () => Boolean((await voterId('h2')) && (await voterId('h3'))));
  const disk = join(hostDirectory(cluster.lab, 'h3'), 'lib');
  // The second snapshot is so recent that only its Raft log gives it away.
  for (const keepsGeneration of [false, true]) {
    const previous = await voterId('h3');
    await lab.powerOff(cluster.lab, 'h3');
    await onHost(cluster, 'h1', ['cp', '-a', disk, `${disk}.snapshot`]);
    await lab.powerOn(cluster.lab, 'h3', 'agent');
    await eventually(
      'h3 has a newer generation',
      async () => (await generationOf(disk)) > (await generationOf(`${disk}.snapshot`)),
    );
    await writeThroughH3(`answers=${keepsGeneration}`);
    // h3 forwards a write even before it has received any entry. While h2 is frozen, a write also needs h3's acknowledgement.
    await lab.pause(cluster.lab, 'h2', true);
    try {
      await writeThroughH3(`acknowledges=${keepsGeneration}`);
    } finally {
      await lab.pause(cluster.lab, 'h2', false);
    }
    await converged(cluster, 'db', 1);
    await lab.powerOff(cluster.lab, 'h3');
    if (keepsGeneration) await rename(`${disk}/agent/host-claim.json`, `${disk}.snapshot/agent/host-claim.json`);
    await rm(disk, { recursive: true });
    await rename(`${disk}.snapshot`, disk);
    await lab.powerOn(cluster.lab, 'h3', 'agent');
    await eventually('h3 votes again', async () => ![false, previous].includes(await voterId('h3')));
    await eventually('the task says why it waits', async () =>
      /older copy.*volume adopt rows h3/.test(await tsctl(cluster, ['service', 'ps', '--no-trunc', 'db'])),
    );
    assert.equal((await tsctl(cluster, ['ps', '-q'], { on: 'h3' })).trim(), '');
    await tsctl(cluster, ['volume', 'adopt', 'rows', 'h3']);
    await converged(cluster, 'db', 1);
  }
  await tsctl(cluster, ['service', 'rm', 'db']);
  await tsctl(cluster, ['node', 'demote', 'h2', 'h3']);
  for (const host of ['h2', 'h3']) {
    const files = (): Promise<string> => onHost(cluster, host, ['ls', '/var/lib/tallship/agent']);
    await eventually(`${host} is a worker`, async () => !(await files()).includes('keyring.json'));
  }
});

test('a copy of the only manager is refused before it starts tsmanager, and can leave', async () => {
  await tsctl(cluster, ['cluster', 'leave'], { on: 'h3' });
  await cloneToH3('h1');
  await assert.rejects(onHost(cluster, 'h3', ['test', '-e', '/run/tallship/manager.json']));
  await tsctl(cluster, ['cluster', 'leave'], { on: 'h3' });
  await readyAt((await listNodes(cluster))[0]?.id, 'h1');
});

test('a copy of a worker takes over only on request, and the refused host joins as a new node', async () => {
  const id = (await listNodes(cluster))[1]?.id;
  await cloneToH3('h2');
  await readyAt(id, 'h2');
  const takeOver = () => tryTsctl(cluster, ['cluster', 'reconnect', '--take-over', manager], { on: 'h3' });
  assert.match((await takeOver()).stderr, /shut that host down first/);

  await lab.powerOff(cluster.lab, 'h2');
  await eventually('the copy takes over', async () => (await takeOver()).code === 0);
  await readyAt(id, 'h3');
  await lab.powerOn(cluster.lab, 'h2', 'agent');
  await refused('h2');

  await tsctl(cluster, ['cluster', 'leave'], { on: 'h2' });
  const token = /TSTKN-\S+/.exec(await tsctl(cluster, ['cluster', 'token', 'worker']))?.[0] ?? '';
  await tsctl(cluster, ['cluster', 'join', '--token', token, manager], { on: 'h2' });
  const ready = async () => (await listNodes(cluster)).filter(({ status }) => status.state === 'READY');
  await eventually('three nodes are ready', async () => (await ready()).length === 3);
  await readyAt(id, 'h3');
  // Otherwise the new node would inherit the volumes while the original is down.
  assert.doesNotMatch(
    await onHost(cluster, 'h2', ['cat', '/var/lib/tallship/agent/storage.json']),
    new RegExp(id ?? ''),
  );
});
