import { Reconciler, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { LeaderlessPeriod } from '../../proto/gen/tallship/v1/LeaderlessPeriod.ts';
import { quorumLostKind } from '../../proto/model/health/quorum.ts';
import { suggest } from '../../proto/model/health/remedy.ts';
import {
  durationText,
  flapMs,
  listeners,
  rebootsSince,
  recordFindings,
  recoveryMs,
  timeText,
  type Detector,
  type Finding,
} from '../health/index.ts';
import { clusterVersion, type Store, type View } from '../store/index.ts';
import { hostnames } from './describe-loss.ts';
import type { QuorumMonitor } from './quorum-monitor.ts';

/** The shortest time without a leader that targets are told of. A restart of a cluster's only manager usually takes less. */
const outageMsMin = 10_000;
const recoveryCheckMs = 1000;
const entry = { id: `${quorumLostKind}/cluster`, kind: quorumLostKind } as const;

const endings = {
  recovered: { cause: 'the managers have a leader again, and the services have recovered' },
  announced: {
    cause: 'the managers have a leader again, but a service still fails, which has an alert of its own',
    hasNewCause: true,
  },
  recovering: {
    cause: 'the managers have a leader again, but the services are not known to have recovered',
    hasNewCause: true,
  },
} as const;

export interface OutageReportOptions {
  readonly store: Store;
  readonly monitor: Pick<QuorumMonitor, 'period' | 'periodsOfPeers'>;
  readonly detector: Pick<Detector, 'recoverySince'>;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Tells the notification targets of the outage that came before this term, if there was one, and of its end once the services have
 * recovered. Runs on the leader, for one term, and also ends an outage that an earlier leader has announced.
 */
export function startOutageReport({ store, monitor, detector, clock, log }: OutageReportOptions): Running {
  const endMs = clock.now();
  const own = monitor.period();
  // Read the managers at once, because after `cluster recover` this term demotes the lost ones.
  const managerIds = store
    .view()
    .managers()
    .map(({ id }) => id);
  let periods: LeaderlessPeriod[] | undefined;
  let isToAnnounce = (own.ageMs ?? Infinity) >= outageMsMin && listeners(store.view()).length > 0;
  let recoveringAtMs = endMs;

  const announce = async (signal: AbortSignal): Promise<void> => {
    // Ask the peers too. This manager may have been away for longer than the quorum was lost, or while it was not lost at all.
    periods ??= [own, ...(await monitor.periodsOfPeers(signal))];
    signal.throwIfAborted();
    const finding = findOutage(store.view(), periods, { endMs, managerIds });
    if (finding !== undefined) await store.update((tx) => recordFindings(tx, [finding]));
    isToAnnounce = false;
  };
  const endIfOver = async (): Promise<number | undefined> => {
    const stored = store.view().get('PROBLEM', entry.id);
    if (stored?.hasEnded !== false) return undefined;
    const [recovery, nowMs] = [detector.recoverySince(stored.start.startedAtMs), clock.now()];
    if (recovery === 'recovering') recoveringAtMs = nowMs;
    if (nowMs < Math.min(recoveringAtMs + flapMs, endMs + recoveryMs)) return recoveryCheckMs;
    // A reboot is known only once the host has reconnected, which is after the announcement.
    const cause = [endings[recovery].cause, ...rebootsSince(store.view(), stored.start.startedAtMs)].join('; ');
    const verdict = { state: 'ok', ...endings[recovery], cause } as const;
    await store.update((tx) => recordFindings(tx, [{ ...entry, verdict, sinceMs: nowMs }]));
    return undefined;
  };
  const reconciler = new Reconciler({
    async reconcile(signal) {
      if (isToAnnounce) await announce(signal);
      return endIfOver();
    },
    clock,
    onError: (error) => log.warn({ err: error }, 'cannot record the outage; retrying'),
  });
  reconciler.markDirty();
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
  const what = explain(view, latestFirst, managerIds);
  const cause = `from ${timeText(atMs)} to ${timeText(endMs)}, ${what}; in that time, the cluster repaired nothing and sent no alerts`;
  const title = `the managers had no quorum for ${durationText(durationMs)}`;
  const wait = 'the managers have a leader again, and start what has stopped';
  const description = { object: 'cluster', title, cause, wait, remedy: suggest('status'), isCritical: true };
  // A leader of 0.4.0 would never end the entry.
  const end = clusterVersion(view) < 6 ? cause : undefined;
  const verdict = { state: 'failing', description, occurrence: { id: String(atMs), atMs, end } } as const;
  return { ...entry, verdict, sinceMs: atMs };
}

/** Says what kept the managers from a quorum, as far as those that answer know it. */
function explain(view: View, latestFirst: readonly LeaderlessPeriod[], managerIds: readonly string[]): string {
  const survivor = latestFirst.find(({ hasRestarted }) => !hasRestarted);
  const all = hostnames(view, managerIds);
  if (survivor === undefined) return `the managers on ${all} were down or could not reach each other`;
  return survivor.silentNodeIds.length > 0
    ? `there was no answer from ${hostnames(view, survivor.silentNodeIds)}`
    : `the managers on ${all} elected no leader`;
}
