/** Lets checkpoints expire, has the nodes delete the copies that no checkpoint lists, and tells them which ones no deploy needs. */
import { sleep, type Clock } from '../../../proto/base/index.ts';
import { versionOf } from '../../../proto/model/cluster/format-version.ts';
import type { CheckpointReply, CheckpointStep } from '../../../proto/model/data/checkpoint-steps.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { clusterVersion, type AgreedDate, type Store, type View } from '../../store/index.ts';
import { runStep, stepLimitsMs, type Job } from '../../store/jobs.ts';
import {
  checkpointLifeMs,
  checkpointsOf,
  copiesOfCheckpoint,
  stacksWithCheckpoints,
  sweepJobsOf,
} from '../../volumes/kept/index.ts';
import { copyEndings, guardedCopiesOf, updateCheckpoints, withoutCopies } from '../data/checkpoints.ts';

interface Ports {
  readonly store: Store;
  readonly clock: Clock;
  readonly date: Pick<AgreedDate, 'now'>;
  readonly steps: Steps<CheckpointStep, CheckpointReply>;
}

interface Expiry {
  readonly stack: string;
  readonly id: string;
  readonly atMs: number;
}

/** The copies that the stacks list, and when they expire. */
interface Listing {
  /** The stamps of the other kinds from which it was made. */
  readonly stamps: readonly object[];
  readonly names: ReadonlySet<string>;
  readonly guarded: ReadonlySet<string>;
  readonly expiries: readonly Expiry[];
}

/** The listing of the last view. It is reused until one of the kinds that it reads changes. */
const listingsByStamp = new WeakMap<object, Listing>();

function listingOf(view: View): Listing {
  const known = listingsByStamp.get(view.stamp('STACK'));
  const stamps = (['CHECKPOINT', 'KEPT_COPY', 'DEPLOYMENT', 'REVISION'] as const).map((kind) => view.stamp(kind));
  if (known?.stamps.every((stamp, at) => stamp === stamps[at])) return known;
  const stacks = stacksWithCheckpoints(view);
  const all = stacks.flatMap((stack) =>
    checkpointsOf(view, stack).map((record) => ({
      stack,
      id: record.id,
      copies: copiesOfCheckpoint(view, stack, record),
    })),
  );
  return {
    stamps,
    guarded: new Set(stacks.flatMap((stack) => guardedCopiesOf(view, stack))),
    names: new Set(all.flatMap(({ copies }) => copies.map(({ location }) => location))),
    expiries: all.flatMap(({ stack, id, copies }) => {
      const atMs = Math.min(...copies.flatMap(({ expiresAtMs }) => expiresAtMs ?? []));
      return atMs === Infinity ? [] : { stack, id, atMs };
    }),
  };
}

/** `takingIds` are the checkpoints that are being taken. The names of their copies start with those IDs. */
export function cleanupJobsOf(view: View, ports: Ports, takingIds: readonly string[]): [string, Job][] {
  const listing = listingOf(view);
  listingsByStamp.set(view.stamp('STACK'), listing);
  const isTaking = (name: string): boolean => takingIds.some((id) => name.startsWith(id));
  const expiries = listing.expiries.map((one): [string, Job] => [
    `expire ${one.id} ${one.atMs}`,
    (signal) => expire(ports, one, signal),
  ]);
  const ofNodes = view.lookup('NODE', 'checkpoints').flatMap((node): [string, Job][] => {
    const { checkpoints = [], unguardedCheckpoints = [] } = { ...node.description.storage };
    const jobOf = (type: 'discard' | 'unguard', names: string[]): [string, Job] => [
      `${type} ${node.id} ${names.join()}`,
      (signal) => runStep(ports, [{ nodeId: node.id, step: { type, names } }], stepLimitsMs.other, signal),
    ];
    if (node.status.state !== 'READY') return [];
    const unlisted = checkpoints.filter((name) => !listing.names.has(name) && !isTaking(name));
    if (unlisted.length > 0) return [jobOf('discard', unlisted)];
    const unguarded = checkpoints.filter((name) => !listing.guarded.has(name) && !isTaking(name));
    const hasGuards = Math.min(versionOf(node), clusterVersion(view)) >= 7;
    return hasGuards && !isEqual(unguarded, unguardedCheckpoints) ? [jobOf('unguard', unguarded)] : [];
  });
  return [...expiries, ...ofNodes, ...sweepJobsOf(view, ports)];
}

async function expire({ store, clock, date }: Ports, { stack, id, atMs }: Expiry, signal: AbortSignal): Promise<void> {
  const leftMs = atMs - clock.now();
  if (leftMs > 0) return sleep(clock, Math.min(leftMs, checkpointLifeMs), signal);
  if (date.now() < atMs) return sleep(clock, reportPeriodMs, signal);
  await store.update((tx) =>
    updateCheckpoints(tx, stack, (records) =>
      records.map((one) => (one.id === id ? withoutCopies(one, copyEndings.expired) : one)),
    ),
  );
}
