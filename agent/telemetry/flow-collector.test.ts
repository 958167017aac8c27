import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestLab, ask, eventually } from '../network/testing/lab.ts';
import { testNode, testRequest, testTask } from '../network/testing/policies.ts';

/* Needs root. */

test("a node's refused connections are recorded for a single port, and only a visitor's for a range", async (t) => {
  const lab = new TestLab();
  t.after(() => lab.stop());
  await lab.start(1);
  const host = lab.hosts[0] ?? assert.fail();
  const port = { protocol: 'TCP', mode: 'INGRESS', name: '', hostIp: '' } as const;
  const ports = [
    { ...port, publishedPort: 21, targetPort: 21 },
    { ...port, publishedPort: 30_000, targetPort: 30_000, count: 10 },
  ];
  const task = testTask('ftp', { host: 1, number: 11 });
  await host.call('joinCluster', 'node1');
  await host.call('applyNodes', [testNode(1)]);
  await host.call('applyPublished', [{ serviceId: 'ftp', name: 'ftp', nodeIds: ['node1'], ports }]);
  const attachments = [{ network: 'ts_gwbridge', aliases: [] }];
  const { namespacePath } = await host.call('setUp', { ...testRequest(task), attachments });
  await host.call('serve', task.id, 'ftp');
  await lab.serve(namespacePath, 30_009, 'ready', ['0.0.0.0']);
  await eventually(() => ask(lab.client, '10.77.1.2', 30_009));
  await host.call('collectFlows');
  for (const [from, to] of [
    [host.namespace, 21],
    [host.namespace, 30_000],
    [lab.client, 30_001],
  ] as const)
    await assert.rejects(ask(from, '10.77.1.2', to), /ECONNREFUSED/);
  const refused = (await host.call('collectFlows')).filter((flow) => flow.refused > 0);
  assert.deepEqual(refused.map((flow) => `${flow.source.kind} ${flow.port}`).toSorted(), ['external 30001', 'node 21']);
});
