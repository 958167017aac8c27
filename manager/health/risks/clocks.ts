import { durationText, nameOf, suggest, unknown, type Check } from '../check.ts';
import { reportMsMax } from './node-stats.ts';
import { isMember, minuteMs, namesText, risk, riskDelays } from './risk.ts';

const subject = 'clocks';
/** The difference between two clocks at which the risk starts, and the one below which it ends. */
const skewMs = { start: 5000, end: 3000 } as const;
/** The differences at which the risk has become worse. */
const gradesMs = [minuteMs, 30 * minuteMs];
/** How long reports count toward a node's offset, and how long a difference must last to be listed. */
const windowMs = minuteMs;

interface Reading {
  readonly atMs: number;
  /** The time in a report, minus the leader's time when the report arrived. */
  readonly offsetMs: number;
}

/** How far a node's clock is ahead of the leader's. A delay only makes a clock seem to be behind, so the highest reading is the best. */
function offsetOf(readings: readonly Reading[]): number {
  return Math.max(...readings.map(({ offsetMs }) => offsetMs));
}

/** Detects nodes whose clocks differ from that of the median node, so that a leader with a wrong clock does not blame all the others. */
export function clockSkew(): Check {
  const byNode = new Map<string, readonly Reading[]>();
  /** The offset with which each node was last judged. */
  const judgedMs = new Map<string, number>();
  return {
    kind: 'clock-skew',
    ...riskDelays,
    hasHysteresis: true,
    subjects: () => [],
    affected({ kind, action, object }) {
      if (kind !== 'NODE' || action !== 'removed') return [];
      judgedMs.delete(object.id);
      return byNode.delete(object.id) ? [subject] : [];
    },
    observeStats(_, { nodeId, endMs }, nowMs) {
      const recent = (byNode.get(nodeId) ?? []).filter(({ atMs }) => atMs <= nowMs && nowMs - atMs < windowMs);
      const readings = [...recent, { atMs: nowMs, offsetMs: endMs - nowMs }];
      byNode.set(nodeId, readings);
      const offsetMs = offsetOf(readings);
      if (recent.length > 0 && Math.abs(offsetMs - (judgedMs.get(nodeId) ?? Infinity)) < 1000) return [];
      judgedMs.set(nodeId, offsetMs);
      return [subject];
    },
    judge(view, _, { nowMs, isOpen }) {
      const nodes = view.list('NODE').filter((node) => isMember(node) && node.status.state !== 'DOWN');
      const clocks = nodes.flatMap((node) => {
        const readings = byNode.get(node.id) ?? [];
        const isFresh = nowMs - (readings.at(-1)?.atMs ?? -Infinity) < reportMsMax;
        return isFresh ? { node, offsetMs: offsetOf(readings) } : [];
      });
      const sorted = clocks.map(({ offsetMs }) => offsetMs).toSorted((a, b) => a - b);
      const [low = 0, high = 0] = [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]];
      // Of the two middle clocks of an even number, trust the one that is closer to the leader's.
      const medianMs = Math.abs(low) < Math.abs(high) ? low : high;
      const wrong = clocks
        .map(({ node, offsetMs }) => ({ node, aheadMs: offsetMs - medianMs }))
        .filter(({ aheadMs }) => Math.abs(aheadMs) >= (isOpen ? skewMs.end : skewMs.start))
        .toSorted((a, b) => Math.abs(b.aheadMs) - Math.abs(a.aheadMs));
      const [worst] = wrong;
      const expiresAtMs = nowMs + windowMs;
      if (worst === undefined)
        return isOpen && clocks.length < nodes.length
          ? { ...unknown, expiresAtMs }
          : { state: 'ok', cause: 'the clocks agree again' };
      const [name, differenceMs] = [nameOf(worst.node), Math.abs(worst.aheadMs)];
      const names = namesText(wrong.map(({ node }) => nameOf(node)));
      const description = {
        object: subject,
        title: wrong.length === 1 ? `the clock of node ${name} is off` : `the clocks of nodes ${names} are off`,
        cause: `${name} is ${durationText(differenceMs)} ${worst.aheadMs > 0 ? 'ahead of' : 'behind'} the other nodes; certificates, schedules and logs depend on the time`,
        remedy: suggest('machine ssh', name, 'sudo', 'timedatectl', 'set-ntp', 'true'),
        nodeIds: wrong.map(({ node }) => node.id),
        grade: Math.min(99, wrong.length) + 100 * gradesMs.filter((limitMs) => differenceMs >= limitMs).length,
      };
      return risk(description, { listDelayMs: isOpen ? 0 : windowMs, expiresAtMs });
    },
  };
}
