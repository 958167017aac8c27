import { Reconciler, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { LeaderlessPeriod } from '../../proto/gen/tallship/v1/LeaderlessPeriod.ts';
import { quorumLostKind } from '../../proto/model/health/quorum.ts';
import { suggest } from '../../proto/model/health/remedy.ts';
import { durationText, listeners, recordFindings, timeText, type Finding } from '../health/index.ts';
import type { Store, View } from '../store/index.ts';
import { hostnames } from './describe-loss.ts';
import type { QuorumMonitor } from './quorum-monitor.ts';

/** The shortest time without a leader that targets are told of. A restart of a cluster's only manager usually takes less. */
const outageMsMin = 10_000;

export interface OutageReportOptions {
  readonly store: Store;
  readonly monitor: Pick<QuorumMonitor, 'period' | 'periodsOfPeers'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** Tells the notification targets of the outage that came before this term, if there was one. Runs on the leader, for one term. */
export function startOutageReport({ store, monitor, clock, log }: OutageReportOptions): Running {
  const endMs = clock.now();
  const own = monitor.period();
  // Read the managers at once, because after `cluster recover` this term demotes the lost ones.
  const managerIds = store
    .view()
    .managers()
    .map(({ id }) => id);
  let periods: LeaderlessPeriod[] | undefined;
  const reconciler = new Reconciler({
    async reconcile(signal) {
      // Ask the peers too. This manager may have been away for longer than the quorum was lost, or while it was not lost at all.
      periods ??= [own, ...(await monitor.periodsOfPeers(signal))];
      signal.throwIfAborted();
      const finding = findOutage(store.view(), periods, { endMs, managerIds });
      if (finding !== undefined) await store.update((tx) => recordFindings(tx, [finding]));
    },
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot record the outage; retrying'),
  });
  if ((own.ageMs ?? Infinity) >= outageMsMin && listeners(store.view()).length > 0) reconciler.markDirty();
  return reconciler;
}

/** An outage begins when the last manager loses its leader. */
function findOutage(
  view: View,
  periods: readonly LeaderlessPeriod[],
  { endMs, managerIds }: { readonly endMs: number; readonly managerIds: readonly string[] },
): Finding | undefined {
  const latestFirst = periods.toSorted((a, b) => (a.ageMs ?? Number.MAX_VALUE) - (b.ageMs ?? Number.MAX_VALUE));
  const durationMs = latestFirst[0]?.ageMs ?? 0;
  if (durationMs < outageMsMin) return undefined;
  const atMs = Math.round(endMs - durationMs);
  const witness = latestFirst.find(({ hasRestarted }) => !hasRestarted);
  const all = hostnames(view, managerIds);
  const who =
    witness === undefined
      ? `the managers on ${all} were down or could not reach each other`
      : witness.silentNodeIds.length > 0
        ? `there was no answer from ${hostnames(view, witness.silentNodeIds)}`
        : `the managers on ${all} elected no leader`;
  const cause = `from ${timeText(atMs)} to ${timeText(endMs)}, ${who}; in that time, the cluster repaired nothing and sent no alerts`;
  const title = `the managers had no quorum for ${durationText(durationMs)}`;
  const description = { object: 'cluster', title, cause, remedy: suggest('status'), isCritical: true };
  const end = `${cause}; the managers have a leader again, but services may still be recovering`;
  const verdict = { state: 'failing', description, occurrence: { id: String(atMs), atMs, end } } as const;
  return { id: `${quorumLostKind}/cluster`, kind: quorumLostKind, verdict, sinceMs: atMs };
}
