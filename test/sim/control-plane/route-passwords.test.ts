import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loginsOf } from '../../../manager/routes/index.ts';
import { startDomainCluster } from './domain-cluster.ts';

test('a mistaken password line is refused when it is new, and keeps working with a warning when it is in force', async (t) => {
  const { run, cluster } = await startDomainCluster(t);
  const { store } = cluster;
  await store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 4 }));
  const labels = { 'tallship.domain': 'a.test', 'tallship.domain.password': 'users' };
  const deploy = (users: object): Promise<string> =>
    run(
      'stack deploy --no-resolve-image -c - shop',
      JSON.stringify({ services: { web: { image: 'web', deploy: { labels } } }, secrets: { users } }),
    );
  const commented = 'ada:hunter2 # boss';
  const refusal = /^[1-9].*line 1 of secret \S+ has a comment after the password/s;
  assert.match(await deploy({ 'x-command': [process.execPath, '-p', JSON.stringify(commented)] }), refusal);
  assert.match(await run('secret create users -', 'ada:hunter2'), /^0 /);
  assert.match(await deploy({ external: true }), /^0 .*\nnote: a.test asks for its password only over HTTPS/s);
  assert.match(await run('secret rotate users', commented), refusal);
  assert.match(await run('secret create other -', commented), /^0 /);
  assert.match(await run('service update -d --label-add tallship.domain.password=other shop_web'), refusal);
  assert.match(await run('secret create des -', 'ada:abJnggxhB/yWI'), /^0 /);
  assert.match(await deploy({ external: true, name: 'des' }), /^0 .*line 1 of secret des looks like a hash/s);
  assert.equal(loginsOf(store.view(), 'des').digests.length, 1);
  assert.match(await deploy({ external: true }), /^0 /);

  // Version 0.3.0 stored such a line.
  const { id, spec } = store.view().byName('SECRET', 'users') ?? assert.fail();
  await store.update((tx) => tx.patch('SECRET', id, { spec: { ...spec, data: Buffer.from(commented) } }));
  assert.equal(loginsOf(store.view(), 'users').digests.length, 1);
  assert.match(await deploy({ external: true }), /^0 .*line 1 of secret users has a comment/s);
  assert.match(await run('secret rotate users', 'ada:hunter2'), /^0 /);
  assert.match(await run('secret rotate --rollback users'), /^0 /);
});
