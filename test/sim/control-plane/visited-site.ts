/** A simulated stack with one site, whose proxies report the answers and requests that the name of its image describes. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Service, Task } from '../../../proto/model/index.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { chain, labels, service, Stack } from './stack.ts';

export const route = 'shop.test';

/**
 * The image `sNNN` answers the probe with that status. `eNN` fails that percentage of requests, and `warming` all of its first 40 seconds.
 * `rNN` answers that percentage of requests with a 4xx status. `hNN` leaves that many more requests open for every 100 that it answers.
 * `uNN` is `eNN`, but its failed requests have got no response.
 */
export function site(image: string, own: object = {}, more: ServiceSpecInput = {}): DesiredStackInput {
  const domain = { 'tallship.domain': route, 'tallship.domain.port': '80', ...own };
  return chain({ ...service('web', image, { network: 'net' }), labels: { ...labels, ...domain }, ...more });
}

export async function start(t: TestContext, first: DesiredStackInput, requestsPerReport = 0) {
  const stack = await Stack.start(t);
  const { cluster } = stack;
  const { clock } = cluster;
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  const tasks = (): Task[] => cluster.store.view().list('TASK').filter(isServing);
  const web = (): Service => stack.services()[0] ?? assert.fail();
  const numberOf = ({ spec }: Task, kind: string): number =>
    Number(new RegExp(`^${kind}(\\d+)`).exec(spec.container.image)?.[1] ?? 0);
  let silentUntilMs = 0;
  /** The requests in each report. Those of the scanner get a 4xx status from every release. `isRepaired` ends the errors of `eNN`. */
  const traffic = { visitors: requestsPerReport, scanner: 0, periodMs: 5000, isRepaired: false };
  cluster.proxies = () => {
    const answers = tasks().map((task) => ({ taskId: task.id, route, status: numberOf(task, 's') || 200 }));
    const described = answers.map((one) => ({ ...one, reason: `the task responds with HTTP ${one.status}` }));
    const faults = described.filter(({ status }) => status >= 500).map((one) => ({ ...one, routes: [route] }));
    const bad = described.filter(({ status }) => status >= 400 && status < 500);
    const goodRoutes = answers.some(({ status }) => status < 400) ? [route] : [];
    const connected = clock.now() >= silentUntilMs;
    const reported = connected ? { serving: true, tasks: { faults, flaws: faults, answers: { goodRoutes, bad } } } : {};
    const status = decode('ProxyStatus', encode('ProxyStatus', reported));
    return cluster.agents.map(({ nodeId }) => ({ nodeId, connected, current: connected, status }));
  };
  const hanging = new Map<string, number>();
  const report = (): void => {
    const counts = tasks().map((task) => {
      const requests = Math.round(traffic.visitors / tasks().length);
      const scans = Math.round(traffic.scanner / tasks().length);
      const rejectedKnown = Math.round((requests * numberOf(task, 'r')) / 100);
      const rejected = scans + rejectedKnown;
      const isWarming = task.spec.container.image === 'warming' && clock.now() < task.status.goodSinceMs + 40_000;
      const errorPercent = traffic.isRepaired ? 0 : numberOf(task, 'e') + numberOf(task, 'u');
      const unanswered = Math.round((requests * numberOf(task, 'u')) / 100);
      const opened = Math.round((requests * numberOf(task, 'h')) / 100);
      hanging.set(task.id, (hanging.get(task.id) ?? 0) + opened);
      return [
        task.id,
        {
          opened,
          ...(unanswered > 0 && { unanswered }),
          requests: requests + scans,
          rejected,
          rejectedKnown,
          errors: isWarming ? requests : Math.round((requests * errorPercent) / 100),
        },
      ] as const;
    });
    const errors = counts.reduce((sum, [, one]) => sum + one.errors, 0);
    const rejected = counts.reduce((sum, [, one]) => sum + one.rejected, 0);
    const responses = [0, counts.reduce((sum, [, one]) => sum + one.requests, -errors - rejected), 0, rejected, errors];
    // Without a task, the proxy itself answers 503.
    if (counts.length === 0) responses[4] = traffic.visitors;
    const open = counts.reduce((sum, [id]) => sum + (hanging.get(id) ?? 0), 0);
    const requests = [{ serviceId: web().id, responses, open, tasks: Object.fromEntries(counts) }];
    cluster.stats.notify(decode('NodeReport', encode('NodeReport', { requests })));
    clock.after(traffic.periodMs, report);
  };
  const elect = async (): Promise<void> => {
    await cluster.abdicate();
    silentUntilMs = clock.now() + 4000;
    cluster.lead();
  };
  await elect();
  await clock.advance(5000);
  await stack.mustDeploy(first);
  if (requestsPerReport > 0) report();
  await clock.advance(60_000);
  /** Changes the service as `service update` does, and returns the message with which its update ends. */
  const update = async (image: string, own: object = {}, meanwhile = async (): Promise<void> => undefined) => {
    await cluster.update(web().id, (spec) => ({
      ...spec,
      labels: { ...spec.labels, ...own },
      task: { ...spec.task, container: { ...spec.task.container, image } },
    }));
    await meanwhile();
    await stack.until(
      () => web().update.specVersion === web().specVersion && /PAUSED|COMPLETED/.test(web().update.state),
    );
    return web().update.state === 'UPDATE_COMPLETED' ? 'completed' : web().update.message;
  };
  const images = (): string[] =>
    tasks()
      .map(({ spec }) => spec.container.image)
      .toSorted();
  return { stack, clock, web, elect, update, images, traffic };
}
