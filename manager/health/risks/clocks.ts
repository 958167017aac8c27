import { durationText, nameOf, suggest, unknown, type Check } from '../check.ts';
import { clockWindowMs } from '../facts/clocks.ts';
import type { Facts } from '../facts/index.ts';
import { isMember, minuteMs, namesText, risk, riskDelays } from './risk.ts';

const subject = 'clocks';
/** The difference between two clocks at which the risk starts, and the one below which it ends. */
const skewMs = { start: 5000, end: 3000 } as const;
/** The differences at which the risk has become worse. */
const gradesMs = [minuteMs, 30 * minuteMs];

/** Detects nodes whose clocks differ from that of the median node, so that a leader with a wrong clock does not blame all the others. */
export function clockSkew(facts: Facts): Check {
  return {
    kind: 'clock-skew',
    ...riskDelays,
    hasHysteresis: true,
    subjects: () => [],
    affected: ({ kind, action }) => (kind === 'NODE' && action === 'removed' ? [subject] : []),
    affectedByStats: (_, { hasClockMoved }) => (hasClockMoved ? [subject] : []),
    judge(view, _, { nowMs, isOpen }) {
      const nodes = view.list('NODE').filter((node) => isMember(node) && node.status.state !== 'DOWN');
      const clocks = nodes.flatMap((node) => {
        const offsetMs = facts.clocks.offsetMsOf(node.id, nowMs);
        return offsetMs === undefined ? [] : { node, offsetMs };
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
      const expiresAtMs = nowMs + clockWindowMs;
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
      return risk(description, { listDelayMs: isOpen ? 0 : clockWindowMs, expiresAtMs });
    },
  };
}
