import type { Failover } from '../../proto/gen/tallship/v1/Failover.ts';
import { describeDivergedLoss } from '../../proto/model/data/recovery-advice.ts';

/** Says how far the loss of a failover may reach. */
export function describeLossEnd(failover: Failover): string {
  const span = `${failover.from} may have accepted writes for ${Math.ceil(failover.lostMs / 1000)}s after that time`;
  if (failover.isOwnerFenced === true) return `${span}, until its fence stopped it`;
  if (failover.isOwnerConnected === true) return span;
  return `${span}, or until ${failover.isAutomatic ? 'its fence stopped it' : 'it was stopped'} if it was only cut off`;
}

/** Describes a volume failover for `tsctl events` and the timeline. */
export function describeFailover(failover: Failover): string {
  const { from, to, snapshotAtMs, divergedCopyAtMs, divergedVolume } = failover;
  const copy = `the copy is from ${new Date(divergedCopyAtMs ?? snapshotAtMs).toISOString()}`;
  const lost =
    divergedCopyAtMs === undefined
      ? `later writes are missing; ${describeLossEnd(failover)}`
      : `may lack ${describeDivergedLoss(from, 'the copy was made')}`;
  const kept = divergedVolume && `; ${from} keeps them in volume ${divergedVolume} if it returns`;
  return `from ${from} to ${to}; ${copy}, and ${lost}${kept}`;
}
