import type { Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { nameOf, unknown, type Check, type Context, type Verdict } from '../check.ts';
import type { Facts } from '../facts/index.ts';
import { reportMsMax, type StatsReport } from '../facts/node-reports.ts';
import type { ProblemKind } from '../kinds.ts';
import { isMember, riskDelays } from './risk.ts';

/** Creates a check that judges each ready node by its last statistics. */
export function nodeStatsCheck(
  { nodes }: Facts,
  kind: ProblemKind,
  judge: (node: Node, report: StatsReport, context: Context, view: View) => Verdict,
): Check {
  return {
    kind,
    ...riskDelays,
    hasHysteresis: true,
    subjects: (view) => view.list('NODE').map(({ id }) => id),
    affected: ({ kind: changed, object }) => (changed === 'NODE' ? [object.id] : []),
    affectedByStats: (_, { report: { nodeId, stats } }) => (stats === undefined ? [] : [nodeId]),
    judge(view, nodeId, context) {
      const node = view.get('NODE', nodeId);
      if (!isMember(node)) return { state: 'removed', cause: 'the node is no longer in the cluster' };
      if (node.status.state !== 'READY') return unknown;
      const last = nodes.freshStatsOf(nodeId, context.nowMs);
      if (last !== undefined)
        return { ...judge(node, last.value, context, view), expiresAtMs: last.atMs + reportMsMax };
      const silentAtMs = nodes.readyAtMsOf(nodeId) + reportMsMax;
      if (context.nowMs < silentAtMs) return { state: 'unknown', expiresAtMs: silentAtMs };
      // Name no node while none has reported, because the fault is then the leader's event bus and not the node's.
      if (!nodes.hasStats) return unknown;
      return {
        state: 'unknown',
        unchecked: `the disk, memory and clock of node ${nameOf(node)}: it sends no statistics`,
      };
    },
  };
}
