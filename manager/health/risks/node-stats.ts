import type { NodeReport } from '../../../proto/model/health/telemetry.ts';
import type { Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { nameOf, unknown, type Check, type Verdict } from '../check.ts';
import type { ProblemKind } from '../kinds.ts';
import { isMember, riskDelays } from './risk.ts';

/** How long a node's last report counts. It is several report periods of the largest clusters. */
export const reportMsMax = 90_000;

export type StatsReport = NodeReport & { readonly stats: NonNullable<NodeReport['stats']> };

export interface NodeStatsOptions<Memo> {
  readonly kind: ProblemKind;
  /** Returns what the check has to remember of a node, given a new report and what it remembered before. */
  readonly remember: (report: StatsReport, previous: Memo | undefined) => Memo;
  readonly judge: (node: Node, memo: Memo, context: { nowMs: number; isOpen: boolean }) => Verdict;
}

/** Creates a check that judges each ready node by its statistics reports, which the leader keeps only in memory. */
export function nodeStatsCheck<Memo>({ kind, remember, judge }: NodeStatsOptions<Memo>): Check {
  const latest = new Map<string, { readonly memo: Memo; readonly atMs: number }>();
  /** When each ready node last reported, or else when it was first found to be ready. */
  const heardAtMs = new Map<string, number>();
  const judgeNode = (view: View, nodeId: string, context: { nowMs: number; isOpen: boolean }): Verdict => {
    const node = view.get('NODE', nodeId);
    if (!isMember(node)) latest.delete(nodeId);
    if (!isMember(node) || node.status.state !== 'READY') {
      heardAtMs.delete(nodeId);
      return isMember(node) ? unknown : { state: 'removed', cause: 'the node is no longer in the cluster' };
    }
    const { nowMs } = context;
    const sinceMs = heardAtMs.get(nodeId) ?? nowMs;
    heardAtMs.set(nodeId, sinceMs);
    const silentAtMs = sinceMs + reportMsMax;
    const known = latest.get(nodeId);
    if (known !== undefined && nowMs < known.atMs + reportMsMax)
      return { ...judge(node, known.memo, context), expiresAtMs: known.atMs + reportMsMax };
    if (nowMs < silentAtMs) return { state: 'unknown', expiresAtMs: silentAtMs };
    // Name no node while none has reported, because the fault is then the leader's event bus and not the node's.
    if (latest.size === 0) return unknown;
    return {
      state: 'unknown',
      unchecked: `the disk, memory and clock of node ${nameOf(node)}: it sends no statistics`,
    };
  };
  return {
    kind,
    ...riskDelays,
    hasHysteresis: true,
    subjects: (view) => view.list('NODE').map(({ id }) => id),
    affected: ({ kind: changed, object }) => (changed === 'NODE' ? [object.id] : []),
    observeStats(_, report, nowMs) {
      const { nodeId, stats } = report;
      if (stats === undefined) return [];
      latest.set(nodeId, { memo: remember({ ...report, stats }, latest.get(nodeId)?.memo), atMs: nowMs });
      heardAtMs.set(nodeId, nowMs);
      return [nodeId];
    },
    judge: judgeNode,
  };
}
