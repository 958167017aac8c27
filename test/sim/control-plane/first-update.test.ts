import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { chain, labels, service, Stack } from './stack.ts';

const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80' };
const site = (image: string) =>
  chain({ ...service('web', image, { network: 'net' }), labels: { ...labels, ...domain } });

test('an update seconds after the first deploy waits for the first report about its task', async (t) => {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const tasks = { answers: { goodRoutes: ['shop.test'] } };
  const status = decode('ProxyStatus', encode('ProxyStatus', { serving: true, tasks }));
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  cluster.proxies = () => cluster.agents.map(({ nodeId }) => ({ nodeId, connected: true, current: true, status }));
  await cluster.abdicate();
  cluster.lead();
  await cluster.clock.advance(60_000);
  await stack.mustDeploy(site('v1'));
  const { id: serviceId } = stack.services()[0] ?? assert.fail();
  const report = (counts: Record<string, { requests: number; errors: number }>): void => {
    const requests = [{ serviceId, responses: [0, 3, 0, 0, 3], tasks: counts }];
    cluster.stats.notify(decode('NodeReport', encode('NodeReport', { requests })));
  };
  // The proxy itself answered half of these requests, before the first task was ready.
  report({});
  const number = await stack.submit({ desired: site('broken') });
  const findNew = () =>
    cluster.tasks(serviceId).find((task) => isServing(task) && task.spec.container.image === 'broken');
  await stack.until(() => findNew() !== undefined);
  const { id } = findNew() ?? assert.fail();
  const reportNew = (): void => {
    report({ [id]: { requests: 6, errors: 3 } });
    cluster.clock.after(5000, reportNew);
  };
  cluster.clock.after(9000, reportNew);
  assert.match((await stack.ended(number)).error?.message ?? '', /\(50.0%\) failed on the new version/);
});
