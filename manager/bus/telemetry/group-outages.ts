import type { OutageImpact } from '../../../proto/gen/tallship/v1/OutageImpact.ts';
import { failureCount, type NetworkOutage } from '../../../proto/model/telemetry.ts';

const impactsMax = 200;

interface Group {
  readonly nodeIds: Set<string>;
  readonly parts: NetworkOutage[];
  endMs: number;
}

/** Joins failures of single paths that overlap in time, share a node and have the same state. Oldest first. */
export function groupOutages(failures: readonly NetworkOutage[]): NetworkOutage[] {
  const groups = new Set<Group>();
  let current: Group[] = [];
  for (const failure of failures.toSorted((a, b) => a.startMs - b.startMs)) {
    const nodeIds = failure.paths.flatMap(({ nodeId, peerNodeId }) => [nodeId, peerNodeId]);
    current = current.filter(({ endMs }) => endMs >= failure.startMs);
    const group = current.findLast((one) => belongsTo(one, failure, nodeIds)) ?? {
      nodeIds: new Set(nodeIds),
      parts: [],
      endMs: 0,
    };
    if (!groups.has(group)) current.push(group);
    groups.add(group);
    group.parts.push(failure);
    group.endMs = Math.max(group.endMs, failure.endMs || Infinity);
    for (const id of group.nodeIds) if (!nodeIds.includes(id)) group.nodeIds.delete(id);
  }
  return [...groups].flatMap(summarize);
}

/** A group keeps only the nodes that all its paths share. Otherwise one dead node would absorb every other outage. */
function belongsTo(group: Group, failure: NetworkOutage, nodeIds: readonly string[]): boolean {
  const [first] = group.parts;
  const shared = nodeIds.filter((id) => group.nodeIds.has(id)).length;
  if (first?.state !== failure.state || shared === 0) return false;
  return shared === group.nodeIds.size || failure.startMs - first.startMs < sameCauseMs;
}

/** Two different paths of a node that fail further apart than this are separate outages. */
const sameCauseMs = 15_000;

function summarize({ parts, endMs }: Group): NetworkOutage[] {
  const paths = new Map(
    parts.flatMap((part) => part.paths).map((path) => [[path.nodeId, path.peerNodeId].toSorted().join(), path]),
  );
  const impacts = sumImpacts(parts.flatMap((part) => part.impacts));
  return parts
    .slice(0, 1)
    .map((first) => ({ ...first, endMs: endMs === Infinity ? 0 : endMs, paths: [...paths.values()], impacts }));
}

/** One entry for each source and destination, the worst first. */
export function sumImpacts(impacts: readonly OutageImpact[]): OutageImpact[] {
  const totals = new Map<string, OutageImpact>();
  for (const { source, destination, refused, unanswered, stalled } of impacts) {
    const total = totals.get(`${source} ${destination}`) ?? {
      source,
      destination,
      refused: 0,
      unanswered: 0,
      stalled: 0,
    };
    total.refused += refused;
    total.unanswered += unanswered;
    total.stalled += stalled;
    totals.set(`${source} ${destination}`, total);
  }
  return [...totals.values()].toSorted((a, b) => failureCount(b) - failureCount(a)).slice(0, impactsMax);
}
