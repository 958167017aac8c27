import type { View } from '../../../../manager/store/index.ts';
import { currentAtMsOf } from '../../../../manager/volumes/replication/confirmations.ts';
import { problemsOf } from '../../../../manager/volumes/replication/state.ts';
import { epochMs } from '../../machine/globals.ts';
import { Violation } from '../../violation.ts';
import { heal, request, tell } from '../chaos.ts';
import type { WholeCluster } from '../whole.ts';
import { volumeRoot } from './rows.ts';
import type { ReplicatedRules } from './rules.ts';
import { label, labelsOf, type Setup } from './users.ts';

export interface Run {
  readonly cluster: WholeCluster;
  readonly rules: ReplicatedRules;
  readonly setup: Setup;
}

/** Longer than the grace for a failing standby. */
const settleMsMax = 420_000;
const failoverMsMax = 60_000;

/** Ends all faults. The service and its copies must then return without a command. */
export async function settle(run: Run): Promise<void> {
  const { cluster, rules, setup } = run;
  await heal(cluster);
  request(cluster, label(setup, labelsOf(setup)));
  await cluster.managers.run(1000);
  await awaitCopies(run);
  rules.checkKept(true);
}

/** Cuts the power of a healthy database's host, until the service has failed over by itself. */
export async function destroyOwner(run: Run): Promise<void> {
  const { cluster, rules } = run;
  const host = rules.current?.host;
  tell(cluster, `${host?.nodeId} is destroyed`);
  host?.powerOff();
  await awaitNone(run, 'the service fails over within 60 s', failoverMsMax, () =>
    rules.current === undefined ? `it does not run; ${describeRecords(cluster.rules.view)}` : undefined,
  );
  host?.powerOn();
  await awaitCopies(run);
  rules.checkKept(true);
}

export function awaitCopies(run: Run): Promise<void> {
  return awaitNone(run, 'the service and its copies return', settleMsMax, () => {
    const { view } = run.cluster.rules;
    const difference = run.cluster.findDifference() ?? (view && findLack(run, view));
    return difference && `${difference}; ${describeRecords(view)}`;
  });
}

async function awaitNone(
  { cluster }: Run,
  rule: string,
  limitMs: number,
  find: () => string | undefined,
): Promise<void> {
  const { managers } = cluster;
  for (let ms = 0; ms < limitMs && managers.violation === undefined && find() !== undefined; ms += 500)
    await managers.run(500);
  const difference = find();
  if (difference !== undefined && managers.violation === undefined) managers.report(new Violation(rule, difference));
}

/**
 * The age that all standby copies are below at some moment. The cluster's interval pauses no container, so volumes that change together are
 * copied every 30 seconds, and to each standby at another time.
 */
function ageMsMaxOf({ isIntervalOfCluster, sources, copies, intervalMs }: Setup): number {
  return (isIntervalOfCluster === true && sources.length > 1 && copies > 2 ? 30_000 : intervalMs) + 1000;
}

function findLack({ cluster, rules, setup }: Run, view: View): string | undefined {
  const nowMs = epochMs + cluster.managers.world.nowMs;
  if (rules.current === undefined) return 'no database runs on the current data';
  if (view.list('RESTORE').some(({ unclean }) => unclean.length > 0)) return 'a restore has not ended';
  if (view.list('BACKUP_RUN').some(({ finishedAtMs }) => !finishedAtMs)) return 'a backup has not ended';
  for (const source of setup.sources) {
    const record = view.get('REPLICATION', source);
    if (record === undefined) return `${source} is not replicated`;
    const { standbys, cleanups, isFenced } = record;
    const fresh = standbys.filter(
      ({ snapshot }) => snapshot && nowMs - currentAtMsOf(view, source, snapshot) < ageMsMaxOf(setup),
    );
    if (fresh.length !== setup.copies - 1 || standbys.length > fresh.length)
      return `${fresh.length} of the ${standbys.length} standby copies of ${source} are up to date`;
    if (cleanups.length > 0 || (setup.managers >= 3 && problemsOf(record).length > 0)) return `${source} has problems`;
    if (isFenced !== failsOver(setup) && (cluster.isHealed || !isFenced))
      return `${source} is ${isFenced ? '' : 'not '}fenced`;
    for (const host of cluster.hosts) {
      const { driver } = host.disk;
      const hasCopy = host === rules.current.host || standbys.some(({ nodeId }) => nodeId === host.nodeId);
      const snapshots = driver.list(`${host.pool?.snapshotRoot}/${source}`);
      const hidden = driver.list(volumeRoot).find((name) => name.startsWith('.'));
      if (snapshots.length > (hasCopy ? setup.copies + 1 : 0))
        return `${host.nodeId} keeps snapshots ${snapshots.join()}`;
      if (hidden !== undefined) return `${host.nodeId} keeps ${hidden}`;
    }
  }
  return undefined;
}

export function failsOver({ failover, managers }: Setup): boolean {
  return failover !== 'manual' && managers >= 3;
}

function describeRecords(view: View | undefined): string {
  const waiting = view?.list('TASK').filter(({ status }) => status.state === 'PENDING') ?? [];
  const records = view?.list('REPLICATION');
  return [...waiting.map(({ status }) => status.error || status.message), JSON.stringify(records)].join('; ');
}
