/** A simulated cluster with the leader's list of problems, and a terminal to type its commands in. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Outcome } from '../../../cli/testing/run-tsctl.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import type { Task } from '../../../proto/model/index.ts';
import { ingressCapability } from '../../../proto/model/routes/ingress-nodes.ts';
import { decode, encode, type Implementations } from '../../../proto/rpc/index.ts';
import { attachCli } from './cli-cluster.ts';
import type { SimulatedCluster } from './cluster.ts';
import { chain, labels, service, Stack } from './stack.ts';

/** Reports that one service has used another. */
export function reportCall({ reports }: Notified, client: string, service: string): void {
  const flow = {
    source: { service: client },
    destination: { service },
    protocol: 'tcp',
    connections: 1,
    bytesReceived: 800,
  };
  reports.notify(decode('NodeReport', encode('NodeReport', { flows: [flow] })));
}

export async function watch(t: TestContext, cluster: SimulatedCluster) {
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  /** The log lines of each task, by its ID. */
  const logs = new Map<string, string[]>();
  const type = async (command: string, code = 0, more: Implementations = {}): Promise<Outcome> => {
    const services = { Notifications: notificationsService(cluster.store, () => notified.detector), ...more };
    const cli = await attachCli(cluster, services, undefined, {
      async *Logs({ taskIds, serviceIds }) {
        for (const line of (taskIds.length > 0
          ? taskIds
          : serviceIds.flatMap((id) => cluster.tasks(id).map((task) => task.id))
        ).flatMap((id) => logs.get(id) ?? []))
          yield { line: Buffer.from(line) };
      },
    });
    const outcome = await cli.tsctl(command.replace(/^tsctl /, ''));
    await cli.stop();
    assert.equal(outcome.code, code, `${command}: ${outcome.err}`);
    return outcome;
  };
  /** Runs a command whose only program is a fake `ssh` with this source. */
  const typeWithSsh = async (command: string, ssh: string): Promise<Outcome> => {
    const cli = await attachCli(cluster, {
      Notifications: notificationsService(cluster.store, () => notified.detector),
    });
    await writeFile(join(cli.directory, 'ssh'), ssh, { mode: 0o755 });
    const outcome = await cli.terminal.run(command.replace(/^tsctl /, ''), { env: { PATH: cli.directory } });
    await cli.stop();
    return outcome;
  };
  const entries = (): OpenProblem[] => [...notified.problems(), ...notified.risks()];
  const find = (kind: string): OpenProblem | undefined => entries().find((one) => one.kind === kind);
  const entry = (kind: string): OpenProblem => find(kind) ?? assert.fail(`no ${kind} in ${JSON.stringify(entries())}`);
  const tasksOf = (name: string): Task[] => cluster.tasks(cluster.store.view().byName('SERVICE', name)?.id ?? '');
  return { cluster, notified, logs, type, typeWithSsh, find, entry, tasksOf };
}

export async function start(t: TestContext) {
  const stack = await Stack.start(t);
  return { stack, ...(await watch(t, stack.cluster)) };
}

/** A stack whose `web` serves `shop.test` and needs `db`. */
export async function startSite(t: TestContext, replicas = 1) {
  const all = await start(t);
  const { stack, cluster, notified, tasksOf } = all;
  for (const agent of cluster.agents) agent.capabilities.push(ingressCapability);
  await notified.elect();
  await cluster.clock.advance(5000);
  const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  const web = { ...service('web', 'v1', { network: 'net' }), replicas, labels: { ...labels, ...domain } };
  const desired = chain(service('db', 'postgres:17', { volume: 'data' }), web);
  await stack.deploy({ ...desired, dependencies: [{ service: 'web', on: { name: 'db' } }] });
  const report = async (reason: string, isUnreachable: boolean, failing = tasksOf('web')): Promise<void> => {
    const faults = failing.map(({ id }) => ({
      taskId: id,
      routes: ['shop.test'],
      reason,
      isUnreachable,
      failedRequests: 0,
    }));
    const tasks = { faults, suspects: [], servedRoutes: [], flaws: [], drops: [], newTaskIds: [], probeRequestIds: [] };
    for (const { nodeId } of cluster.agents) notified.reportProxy(nodeId, { tasks });
    await cluster.clock.advance(1000);
  };
  return { ...all, report };
}
