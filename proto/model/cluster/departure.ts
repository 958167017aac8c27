/** Decides which of a node's copies the cluster cannot do without. */
import type { Departure } from '../../gen/tallship/v1/Departure.ts';
import type { VolumeCopy } from '../../gen/tallship/v1/VolumeCopy.ts';
import type { Node } from '../objects.ts';

/** `copies` are those of all nodes. */
export function departingData(
  nodeId: string,
  copies: readonly VolumeCopy[],
): Pick<Departure, 'onlyCopies' | 'spareSources' | 'lastSpares'> {
  const own = copies.filter((copy) => copy.nodeId === nodeId);
  return {
    onlyCopies: own.filter(isOnlyCopy),
    spareSources: own.filter((copy) => !isOnlyCopy(copy)).map(({ source }) => source),
    lastSpares: lastSparesOn(nodeId, copies),
  };
}

function isOnlyCopy({ status, anonymousTarget = '' }: VolumeCopy): boolean {
  return status === 'unpinned' ? anonymousTarget !== '' : !['missing', 'stale'].includes(status);
}

function lastSparesOn(id: string, copies: readonly VolumeCopy[]): string[] {
  const usable = copies.filter(({ status }) => ['active', 'unassigned', 'unpinned'].includes(status));
  const served = new Set(usable.map(({ source }) => source));
  return copies
    .filter(({ source }) => !served.has(source))
    .flatMap(({ source, nodeId, status, protection }) => {
      if (nodeId === id && status === 'stale') return `${source} (a stale copy; first \`tsctl volume adopt\` it)`;
      const hasStandby = protection?.standbys.some((one) => one.nodeId === id && one.takenAtMs !== undefined);
      return hasStandby ? `${source} (a standby copy; first \`tsctl volume promote\` it)` : [];
    });
}

/**
 * The anonymous volumes that a drain with `--move-volumes` must move, because their tasks would start elsewhere without them. If the node is
 * down, or no other node can take the task yet, the drain only warns, because released versions drain such a node.
 */
export function anonymousToMove(
  { status }: Node,
  { unpinned, strandedServices }: Pick<Departure, 'unpinned' | 'strandedServices'>,
): Departure['unpinned'] {
  if (status.state !== 'READY') return [];
  return unpinned.filter(({ isCurrent, mount }) => isCurrent && !strandedServices.includes(mount.service));
}
