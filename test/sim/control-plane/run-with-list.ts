import assert from 'node:assert/strict';
import type { Outcome } from '../../../cli/testing/run-tsctl.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Detector } from '../../../manager/health/detector.ts';
import { RequestHistory } from '../../../manager/routes/index.ts';
import { createLog, Notifier } from '../../../proto/base/index.ts';
import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import { attachCli } from './cli-cluster.ts';
import type { SimulatedCluster } from './cluster.ts';

/** Runs a command that must succeed, with the list of a leader that has just been elected, and so lists every fault without a delay. */
export async function runWithList(cluster: SimulatedCluster, line: string): Promise<Outcome> {
  const { store, clock } = cluster;
  const reports = new Notifier<NodeReport>();
  const proxies = { changes: new Notifier<string>(), statusOf: (): undefined => undefined };
  const detector = new Detector({
    store,
    clock,
    log: createLog({ component: 'notifications', level: 'error' }),
    reports,
    stats: reports,
    requests: new RequestHistory(clock),
    proxies,
  });
  const cli = await attachCli(cluster, { Notifications: notificationsService(store, () => detector) });
  const outcome = await cli.tsctl(line);
  await Promise.all([cli.stop(), detector.stop()]);
  assert.equal(outcome.code, 0, `${line}: ${outcome.err}`);
  return outcome;
}
