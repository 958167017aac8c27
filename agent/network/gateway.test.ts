import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestLab, ask } from './testing/lab.ts';
import { containerOf, endpointOf, nodeOf, overlay, stateOf } from './testing/large-cluster.ts';

// Needs root.
test('the first containers on an overlay network reach the outside as soon as they are set up', async (t) => {
  const lab = new TestLab();
  t.after(() => lab.stop());
  await lab.start(1);
  const [host = assert.fail()] = lab.hosts;
  const endpoints = [1, 2].map((number) => endpointOf(number, { node: 1, service: 1 }));
  await host.call('joinCluster', 'n1');
  await host.call('applyNodes', [nodeOf(1, host.address)]);
  await host.call('applyNetwork', overlay, stateOf({ endpoints }));
  await lab.serve(lab.router, 80, 'outside');
  const answers = endpoints.map(async (endpoint) =>
    ask((await host.call('setUp', containerOf(endpoint))).namespacePath, '10.77.1.1', 80),
  );
  assert.deepEqual(await Promise.all(answers), [`outside ${host.address}`, `outside ${host.address}`]);
});
