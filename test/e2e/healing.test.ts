import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { isServing } from '../../proto/model/services/task-status.ts';
import { LabCloud } from '../clouds/lab/lab-cloud.ts';
import { eventually, type Node, type Task } from './cluster.ts';
import { skipSystemdHosts } from './systemd-hosts.ts';

const cloud = new LabCloud();
const { hosts } = cloud;
const common = { build: '.', init: true, command: ['httpd', '-f', '-h', '/www'] };
const healthcheck = { test: 'wget -qO- http://127.0.0.1/', interval: '3s' };
const project = {
  'compose.yaml': JSON.stringify({
    name: 'shop',
    services: {
      web: { ...common, healthcheck, ports: ['8080:80'], deploy: { replicas: 3 } },
      db: {
        ...common,
        ports: ['8081:80'],
        volumes: ['data:/data'],
        deploy: { placement: { constraints: ['node.labels.disk == ssd'] } },
      },
    },
    volumes: {
      data: { labels: { 'tallship.copies': '2', 'tallship.copies.interval': '5s', 'tallship.failover': 'auto' } },
    },
  }),
  Dockerfile: `FROM scratch
COPY busybox /bin/
RUN ["/bin/busybox", "--install", "-s", "/bin"]
COPY write /www/cgi-bin/
RUN chmod +x /www/cgi-bin/write && echo ok >/www/index.html\n`,
  write:
    '#!/bin/sh\necho $QUERY_STRING >>/data/rows && sync /data/rows && printf "Content-Type: text/plain\\n\\nstored"\n',
  // Visits the host that the file `entry` names. A row is the time at which it was sent, and is logged with that of its acknowledgement.
  traffic: `while sleep 0.3; do
    row=$(date +%s%3N) host=203.0.113.1$(cat ../entry)
    [ "$(curl -sm 2 "$host:8081/cgi-bin/write?$row")" != stored ] || echo $row $(date +%s%3N) >>../acknowledged
    echo "$(curl -sSm 10 $host:8080 2>&1)" >>../pages
  done`,
};

/** The periods whose writes the failovers have reported as lost. */
const reportedLosses: { fromMs: number; toMs: number }[] = [];

const shell = (script: string): Promise<string> => cloud.client(`exec 2>&1; cd app; ${script}`);
const list = async <T>(command: string): Promise<T[]> => JSON.parse(await cloud.client(`tsctl ${command} -o json`));
const linesOf = (file: string): string[] => readFileSync(join(hosts.home, file), 'utf8').trim().split('\n');
const serving = async (service: string): Promise<Task[]> =>
  (await list<Task>(`service ps ${service}`)).filter(isServing);

async function volume(): Promise<VolumeCopy> {
  return (
    (await list<VolumeCopy>('volume ls --cluster')).find(
      ({ source, status }) => source === 'shop_data' && status === 'active',
    ) ?? assert.fail()
  );
}

async function expectStandby(newerThanMs = 0): Promise<true> {
  const nodeIds = (await list<Node>('node ls')).map(({ id }) => id);
  const { standbys = [] } = { ...(await volume()).protection };
  assert.ok(
    standbys.some(
      ({ nodeId, takenAtMs = 0, error }) => nodeIds.includes(nodeId) && takenAtMs > newerThanMs && error === '',
    ),
    `no standby copy is newer than ${newerThanMs}: ${JSON.stringify(standbys)}`,
  );
  return true;
}

/** The serving tasks of all hosts but one. */
async function tasksBeside(host: string): Promise<Task[]> {
  const [nodes, tasks] = await Promise.all([list<Node>('node ls'), list<Task>('node ps')]);
  const nodeIds = nodes.flatMap(({ id, description }) => (description.hostname === host ? [] : id));
  return tasks.filter((task) => isServing(task) && nodeIds.includes(task.nodeId));
}

/** Checks that these tasks still serve. The rebalancer may move a replica at any time, but it marks the task that it moves. */
async function expectKept(earlier: readonly Task[]): Promise<void> {
  const kept = (await list<Task>('node ps')).filter((task) => isServing(task) || task.rebalancedAtMs !== undefined);
  const lost = earlier.filter(({ id }) => !kept.some((task) => task.id === id));
  assert.ok(earlier.some(({ serviceName }) => serviceName === 'shop_web'));
  assert.deepEqual(
    lost.map(({ serviceName, slot, id }) => `${serviceName}.${slot}.${id}`),
    [],
  );
}

async function expectRows(stack: string, acknowledged: readonly string[]): Promise<void> {
  const rows = new Set((await shell(`tsctl task exec ${stack}_db cat /data/rows`)).split('\n'));
  const unexplained = acknowledged
    .map((line) => line.split(' ').map(Number))
    .filter(
      ([sentMs = 0, storedMs = 0]) =>
        !rows.has(String(sentMs)) && !reportedLosses.some(({ fromMs, toMs }) => storedMs >= fromMs && sentMs <= toMs),
    );
  assert.deepEqual([acknowledged.length > 20, unexplained], [true, []]);
}

async function expectManagers(names: readonly string[]): Promise<void> {
  assert.deepEqual(
    (await list<Node>('node ls')).map(({ description, manager, spec }) => [
      description.hostname,
      manager?.voter,
      spec.labels,
    ]),
    names.map((name) => [name, true, { disk: 'ssd' }]),
  );
}

describe('a cluster that loses every host, one after another', { skip: skipSystemdHosts }, () => {
  before(async () => {
    await cloud.up('digitalocean');
    mkdirSync(join(hosts.home, 'app'));
    for (const [name, text] of Object.entries(project)) writeFileSync(join(hosts.home, 'app', name), text);
    await shell(`tsctl machine create --driver digitalocean --region fra1 --cluster vm1 vm2 vm3
      tsctl machine firewall open 8080-8081; cp /usr/bin/busybox .
      for host in vm1 vm2 vm3; do tsctl node update --label-add disk=ssd $host; done
      tsctl stack deploy
      tsctl machine ssh vm2 sudo mkdir /srv/backups; tsctl backup configure --on vm2 /srv/backups
      echo 3 >../entry; setsid -f bash traffic &>/dev/null </dev/null`);
    await eventually('the standby has a copy', expectStandby);
  });
  after(() => hosts.down());

  for (const number of [1, 2, 3])
    it(`recovers from the loss of vm${number} with one command`, async (context) => {
      const host = `vm${number}`;
      writeFileSync(join(hosts.home, 'entry'), String(number + 1));
      const { hostname: owner, nodeId: ownerId } = await volume();
      await hosts.cutPower(host);
      const toMs = Date.now();
      const command = `tsctl machine replace ${host}`;
      // The status suggests the command only after ten minutes, which `test/sim/incidents/hosts.test.ts` covers.
      await eventually('the status says that the host is gone', async () => {
        const entries = JSON.parse(await shell('tsctl status -o json || true')) as OpenProblem[];
        const down = entries.find(({ kind, object }) => kind === 'node-down' && object === host);
        return down?.cause.includes('the host does not answer') === true;
      });
      await eventually('the database runs', async () =>
        (await serving('shop_db')).some(({ nodeId }) => owner !== host || nodeId !== ownerId),
      );
      const others = await tasksBeside(host);
      const task = others.find(({ serviceName }) => serviceName === 'shop_db') ?? assert.fail();
      if (owner === host)
        reportedLosses.push({ fromMs: (await volume()).protection?.lastFailover?.snapshotAtMs ?? assert.fail(), toMs });
      context.diagnostic(await shell(command));
      await Promise.all([expectStandby(toMs), expectKept(others)]);
      await expectManagers([1, 2, 3].map((step) => `vm${number + step}`));
      assert.deepEqual(
        (await serving('shop_db')).map(({ id }) => id),
        [task.id],
      );
      await expectRows('shop', linesOf('acknowledged'));
    });

  it('spreads its replicas without a failed request', async () => {
    const earlier = linesOf('pages').length;
    const settings = await shell(`tsctl info --format '{{json .Swarm.Cluster.Spec}}'`);
    assert.match(settings, /"RebalanceDelay":300000000000\b/);
    assert.match(settings, /"CopyInterval":2000000000\b/);
    await shell('tsctl cluster update --rebalance-delay 5s');
    await eventually('each host has one replica', async () => {
      const running = (await list<Task>('node ps'))
        .filter(({ serviceName }) => serviceName === 'shop_web')
        .filter(isServing);
      return running.length === 3 && new Set(running.map(({ nodeId }) => nodeId)).size === 3;
    });
    await eventually('the status finds no problem', async () => (await shell('tsctl status')).includes('No problems'));
    assert.deepEqual(new Set(linesOf('pages').slice(earlier)), new Set(['ok']));
  });

  it('replaces the working host with the database and the backups, despite an interruption', async (context) => {
    const saved = linesOf('acknowledged');
    await shell('tsctl volume move shop_data vm5; tsctl backup run');
    const [backups, others] = await Promise.all([shell('tsctl backup ls -q'), tasksBeside('vm5')]);
    const { writeCount } = await cloud.account();
    assert.match(await shell('tsctl machine replace --dry-run vm5'), /copy the backup directory[^]*move shop_data/);
    assert.equal((await cloud.account()).writeCount, writeCount);
    await shell(`tsctl machine replace vm5 &>../replace.log &
      until grep -qs 'copying the backups' ../replace.log || ! kill -0 $!; do sleep 0.1; done
      sleep 1; cat ../replace.log; kill -KILL $!`);
    const output = await shell('tsctl machine replace vm5');
    context.diagnostic(output);
    await shell(/`(tsctl machine destroy .*)`/.exec(output)?.[1] ?? assert.fail());
    await Promise.all([expectManagers(['vm4', 'vm6', 'vm7']), expectKept(others)]);
    assert.equal((await volume()).hostname, 'vm7');
    await expectRows('shop', linesOf('acknowledged'));
    assert.match(await shell('tsctl backup rehearse'), /The rehearsal passed for shop/);
    assert.doesNotMatch(await shell('tsctl stack ls; tsctl volume ls --cluster'), /rehearsal/);
    await shell(`tsctl backup restore --force --stack shop --as trial --backup ${backups.split('\n')[0]}`);
    await expectRows('trial', saved);
  });
});
