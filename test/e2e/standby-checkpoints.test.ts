/** The checkpoints of a replicated volume follow it through a move and a failover, on real btrfs. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { converged, deploy, eventually, inTask, onHost, openOwnCluster, tsctl, type Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => {
  cluster = await openOwnCluster('checkpoints', { hostCount: 3, managerCount: 1 });
  for (const number of [1, 2, 3])
    await pushImage(cluster.lab, { name: `test/db:${number}`, programs: [], command: ['echo', `${number}`] });
});
after(() => lab.down(cluster.lab));

/** Each release migrates the data once, and overwrites a block in the middle of a large file. */
async function release(number: number): Promise<void> {
  const migrate = `echo ${number} >>rows; echo ${number} | dd of=big bs=8k seek=${number} conv=notrunc`;
  const script = `cd /data; [ -e big ] || head -c 4000000 /dev/urandom >big; grep -q ${number} rows || { ${migrate}; }`;
  const db = {
    image: `${lab.registryAddress}/test/db:${number}`,
    init: true,
    command: ['sh', '-c', `${script}; exec sleep 3600`],
    volumes: ['data:/data'],
  };
  const labels = { 'tallship.copies': '2', 'tallship.copies.interval': '1s' };
  const said = await deploy(cluster, 'shop', { services: { db }, volumes: { data: { labels } } });
  assert.equal(said.includes('+ checkpoint'), number > 1, said);
}

async function read(): Promise<{ host: string; data: string }> {
  const [replica = assert.fail()] = await converged(cluster, 'shop_db', 1);
  return { host: replica.host, data: await inTask(cluster, replica, ['sh', '-c', 'cat /data/rows; md5sum /data/big']) };
}

function awaitCheckpoints(host: string, count: number): Promise<void> {
  return eventually(`${host} has ${count} checkpoints`, async () => {
    const entries = await onHost(cluster, host, ['ls', '-A', '/var/lib/tallship/volumes']);
    assert.equal(entries.split('\n').filter((name) => name.startsWith('.checkpoint-')).length, count, entries);
    return true;
  });
}

test('an undo uses up all of its checkpoint, including the record of an empty volume', async () => {
  for (const number of [1, 2]) {
    const command = ['sh', '-c', `echo ${number} >>/data/rows; exec sleep 3600`];
    const app = { image: `${lab.registryAddress}/test/db:${number}`, init: true, command };
    await deploy(cluster, 'blog', {
      services: { app: { ...app, volumes: ['data:/data', '/empty'] } },
      volumes: { data: {} },
    });
  }
  const rollBack = (revision: number): Promise<string> =>
    onHost(cluster, 'h1', ['sh', '-c', `tsctl stack rollback --with-data --force blog ${revision} 2>&1`]);
  assert.match(await rollBack(1), /was empty, so no copy is kept/);
  await rollBack(2);
  assert.match(await tsctl(cluster, ['stack', 'history', 'blog']), /^2 .* healthy *$/m);
  await tsctl(cluster, ['stack', 'rm', '--volumes', '--force', 'blog']);
  for (const host of cluster.hosts) await awaitCheckpoints(host, 0);
});

test('a rollback with data works after a move to a node that was no standby, and after a power failure', async () => {
  const setAvailability = (host: string, to: string): Promise<string> =>
    tsctl(cluster, ['node', 'update', '--availability', to, host]);
  const rollBack = (revision: string): Promise<string> =>
    tsctl(cluster, ['stack', 'rollback', '--with-data', '--force', 'shop', revision]);
  for (const host of ['h1', 'h3']) await setAvailability(host, 'pause');
  await release(1);
  const first = await read();
  await release(2);
  const second = await read();
  await release(3);
  await setAvailability('h1', 'active');
  await awaitCheckpoints('h1', 2);

  await setAvailability('h3', 'active');
  await tsctl(cluster, ['volume', 'move', 'shop_data', 'h3']);
  await awaitCheckpoints('h1', 0);
  await rollBack('2');
  assert.deepEqual(await read(), { ...second, host: 'h3' });

  await eventually('the former owner is a standby again', async () =>
    /^shop_data +h3 +active .* h2 \(.* ago\)$/m.test(await tsctl(cluster, ['volume', 'ls', '--cluster'])),
  );
  await lab.powerOff(cluster.lab, 'h3');
  await eventually('the standby is promoted', () =>
    tsctl(cluster, ['volume', 'promote', '--force', '--host-is-off', 'shop_data']).then(() => true),
  );
  assert.deepEqual(await read(), second);
  await rollBack('1');
  assert.deepEqual(await read(), first);
});
