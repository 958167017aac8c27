import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redactedVariables } from '../../../manager/api/stacks/stack-variables.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { placeholderOf } from '../../../proto/model/stacks/stack-variables.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { SimulatedCluster } from './cluster.ts';

test('a read-only credential sees a secret only where the specs do not contain it by coincidence', async (t) => {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  t.after(() => cluster.stop());
  const hidden = {
    IMAGE: 'postgres',
    STACK: 'shop',
    USER: 'ann',
    PREFIX: 'pw',
    NUMBER: '1234',
    ABSENT: 'z'.repeat(30),
  };
  const shown = { URL: 'pw.4+q', FLAG: 'f"lag', LONG: 'x'.repeat(20) };
  const variables = { ...hidden, ...shown, IN_URL: 'orders', PLAIN: 'eu-west' };
  const args = ['postgres://ann:pw.4+q@db/orders', '--password=f"lag', `--token=${shown.LONG}`, '--region=eu-west'];
  const labels = { [stackLabel]: 'shop' };
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await cluster.store.update((tx) => {
    tx.create('SERVICE', { spec: { name: 'shop_db', labels, task: { container: { image: 'postgres', args } } } });
    for (const [name, value] of Object.entries({ ...hidden, ...shown, DSN: 'amqp://u:orders@mq' }))
      tx.create('SECRET', { spec: { name, labels, data: Buffer.from(`${value}\n`) } });
    tx.put('STACK', { id: 'shop', variables, inputs: { variables } });
  });
  const placeholders = Object.fromEntries(
    [...Object.keys(hidden), 'IN_URL'].map((name) => [name, placeholderOf(name)]),
  );
  const answer = redactedVariables(cluster.store.view(), 'shop');
  assert.deepEqual(answer.variables, { ...variables, ...placeholders });
  assert.deepEqual(answer.inputs?.variables, answer.variables);
});
