import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasFailed } from '../../../proto/model/services/task-status.ts';
import { Installation } from './installation.ts';

test('a volume that stays in the pool after its replication was turned off still needs the pool', async (t) => {
  const cluster = await Installation.start(t);
  const deploy = (copies: string): Promise<void> =>
    cluster.deploy({
      services: { db: { image: 'db:1', volumes: ['data:/data'] } },
      volumes: { data: { labels: { 'tallship.copies': copies } } },
    });
  await deploy('2');
  await deploy('1');
  await cluster.eventually(async () => assert.equal(cluster.view().get('REPLICATION', 'shop_data'), undefined));
  const number = cluster.view().get('VOLUME', 'shop_data')?.ownerNodeId === 'node1' ? 1 : 2;
  const { faults, containers } = cluster.host(number);
  faults.break('pool', 'read-only file system');
  await cluster.wait(20_000);
  const { code, stderr } = await cluster.type(`tsctl volume move shop_data node${3 - number}`);
  assert.notEqual(code, 0);
  assert.match(stderr, /cannot write to its disk/);
  for (const { id } of containers.list()) containers.exit(id, 1);
  await cluster.wait(20_000);
  assert.deepEqual([cluster.host(number).running(), cluster.view().list('TASK').some(hasFailed)], [[], false]);
  faults.repair();
  await cluster.eventually(async () => assert.equal(cluster.host(number).running().length, 1));
});
