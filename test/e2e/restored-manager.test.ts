import assert from 'node:assert/strict';
import { existsSync, globSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { hostDirectory } from '../../deploy/lab/init.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { followRemedy } from '../remedies/follow-remedy.ts';
import { converged, eventually, listNodes, onHost, openOwnCluster, tryTsctl, tsctl, type Cluster } from './cluster.ts';
import { onCallAt } from './on-call.ts';

let cluster: Cluster;
let image: string;

before(async () => {
  cluster = await openOwnCluster('restored', { hostCount: 2, managerCount: 1 });
  image = await pushImage(cluster.lab, { name: 'test/idle:1', programs: [], command: ['sleep', '3600'] });
});
after(() => lab.down(cluster.lab));

const diskOf = (host: string): string => join(hostDirectory(cluster.lab, host), 'lib');
const containersOnH2 = async (): Promise<string> => (await tsctl(cluster, ['ps', '-q'], { on: 'h2' })).trim();

async function bootH1(): Promise<void> {
  await lab.powerOn(cluster.lab, 'h1', 'agent');
  await eventually('h1 answers', async () => (await tryTsctl(cluster, ['node', 'ls'])).code === 0);
}

/** Takes a snapshot of h1's disk. Returns the function that boots h1 from it. */
async function snapshotH1(): Promise<() => Promise<void>> {
  const disk = diskOf('h1');
  await lab.powerOff(cluster.lab, 'h1');
  await onHost(cluster, 'h2', ['cp', '-a', disk, `${disk}.snapshot`]);
  await bootH1();
  return async () => {
    await lab.powerOff(cluster.lab, 'h1');
    await rm(disk, { recursive: true });
    await rename(`${disk}.snapshot`, disk);
    await bootH1();
  };
}

async function createOnH2(name: string): Promise<void> {
  const flags = ['--constraint', 'node.hostname==h2', '--stop-signal', 'KILL'];
  await tsctl(cluster, ['service', 'create', '-d', '--name', name, ...flags, image]);
  await converged(cluster, name, 1);
}

function bothVote(): Promise<void> {
  return eventually('both managers vote', async () =>
    (await listNodes(cluster)).every(({ manager, status }) => manager?.voter === true && status.state === 'READY'),
  );
}

test('a worker keeps its containers when the only manager is restored, until the user recovers the cluster', async () => {
  const restore = await snapshotH1();
  await createOnH2('later');
  const container = await containersOnH2();
  await restore();
  await followRemedy(onCallAt(cluster), 'state-outdated', 'cluster recover', {
    async first() {
      // The restored manager overtakes the worker in entries and in elections.
      for (let count = 0; count < 30; count += 1)
        await tsctl(cluster, ['node', 'update', '--label-add', `count=${count}`, 'h1']);
      await lab.powerOff(cluster.lab, 'h1');
      await bootH1();
      await eventually('h2 still refuses', async () =>
        /obey nothing: h2/.test((await tryTsctl(cluster, ['status'])).stdout),
      );
      assert.equal(await containersOnH2(), container);
    },
    ends: true,
  });
  await eventually('h2 obeys the recovered manager', async () => (await containersOnH2()) === '');
});

test('the first manager rejoins when it is restored from its time alone, and the newer state stays', async () => {
  const restore = await snapshotH1();
  await tsctl(cluster, ['node', 'promote', 'h2']);
  await bothVote();
  await createOnH2('orders');
  const container = await containersOnH2();
  await restore();
  await eventually('h1 lists the service', async () =>
    /orders/.test((await tryTsctl(cluster, ['service', 'ls'])).stdout),
  );
  await bothVote();
  assert.equal(await containersOnH2(), container);
});

test('a demotion sets the state aside, and leaving the cluster deletes it', async () => {
  const aside = join(diskOf('h2'), 'former-manager');
  await tsctl(cluster, ['node', 'demote', 'h2']);
  await eventually(
    'the state is set aside',
    async () => globSync('*/manager/raft/identity.json', { cwd: aside }).length === 1,
  );
  assert.equal(globSync('*/keyring.json', { cwd: aside }).length, 1);
  await eventually('h2 leaves', async () => (await tryTsctl(cluster, ['cluster', 'leave'], { on: 'h2' })).code === 0);
  assert.ok(!existsSync(aside));
});
