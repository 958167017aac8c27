import type { Failover } from '../../proto/gen/tallship/v1/Failover.ts';

/** The longest span of writes that an automatic failover can have lost. A silent owner may write until its fence, which precedes the switch. */
export function lostMsMaxOf({ lostMs, isOwnerConnected, atMs, snapshotAtMs }: Failover): number {
  return isOwnerConnected === true ? lostMs : Math.max(lostMs, atMs - snapshotAtMs);
}

/**
 * Says how far the loss of a failover may reach. For a silent owner, `lostMs` is no upper limit, because it ends when the failure is
 * noticed. Only an automatic failover is sure to have a fence.
 */
export function describeLossEnd({ from, lostMs, isAutomatic, isOwnerConnected }: Failover): string {
  if (isOwnerConnected === true)
    return `${from} may have accepted writes for ${Math.ceil(lostMs / 1000)}s after that time`;
  const noticed = `the failure of ${from} was noticed ${Math.ceil(lostMs / 1000)}s after that time`;
  const end = isAutomatic ? 'its fence stopped it' : 'it was stopped';
  return `${noticed}, but if it was only cut off, it may have accepted writes until ${end}`;
}

/** Describes a volume failover for `tsctl events` and the timeline. */
export function describeFailover(failover: Failover): string {
  const { from, to, snapshotAtMs, divergedVolume } = failover;
  const copy = `the copy is from ${new Date(snapshotAtMs).toISOString()}, and later writes are missing`;
  const kept = `${from} keeps them in volume ${divergedVolume} if it returns`;
  return `from ${from} to ${to}; ${copy}; ${describeLossEnd(failover)}; ${kept}`;
}
