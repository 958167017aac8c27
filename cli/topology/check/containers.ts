import type { PathQuality, ProbeResult } from '../../../proto/model/index.ts';
import { isLossy } from '../../../proto/model/network/path-health.ts';
import type { Agents } from '../agents.ts';
import { follow } from '../trace/follow-probe.ts';
import { shortName } from '../model.ts';
import { percent } from '../paths.ts';
import { explainAddedAddress, nameRulings } from '../policy.ts';
import { listSome } from '../../output/units.ts';
import { pathTo, type TraceEndpoint } from '../trace/trace-path.ts';
import { retirementTest, type Workloads } from '../workloads.ts';
import { pairsOf, type Pair } from './pairs.ts';
import { failedToTest, tracesMax, tracing, type CheckContext, type Finding } from './section.ts';

export interface PairResult extends Pair {
  /** The round-trip time. Absent if no reply came back. */
  readonly tookMs?: number;
  readonly quality?: PathQuality;
}

interface Probed {
  readonly source: TraceEndpoint;
  readonly result: PairResult;
}

const pairsListedMax = 3;
const samples = { first: 10, again: 50 };

/** Probes every container on an overlay network from each other host, with small and full-size packets. */
export async function checkContainers({
  agents,
  schedule,
  workloads,
}: CheckContext): Promise<{ pairs: PairResult[]; denied: number; findings: Finding[] }> {
  const { batches: planned, denied } = pairsOf(agents.topology, retirementTest(workloads), agents.judge);
  const findings = Array.from(
    Map.groupBy(denied, ({ rulings }) => nameRulings(rulings)),
    ([rules, pairs]): Finding => {
      const ends = new Set(pairs.map(({ from, to }) => `${shortName(from.container)} to ${shortName(to.container)}`));
      return { level: 'denied', message: `ping from ${listSome([...ends], pairsListedMax)}: ${rules}` };
    },
  );
  const batches = await schedule.run('testing container paths', planned, async ({ source, pairs }) => {
    try {
      const first = await probePairs(agents, source, pairs, samples.first);
      // Probe the failed pairs again, because a task that has just started may not have been known on every host.
      const again = await probePairs(
        agents,
        source,
        pairs.filter((_, index) => !isClean(first[index])),
        samples.again,
      );
      return first.map((result): Probed => ({
        source,
        result: isClean(result) ? result : (again.shift() ?? result),
      }));
    } catch (error) {
      findings.push(failedToTest(`paths from ${shortName(source.container)}`, error, [source.container]));
      return [];
    }
  });
  const probed = batches.flat();
  const faulty = probed.filter(({ result }) => symptomOf(result) !== undefined);
  const groups = Map.groupBy(faulty, ({ result: { network, from, to } }) =>
    [network, from.host, to.host].toSorted().join(),
  );
  const examples = [...groups.values()].flatMap((group) => group.slice(0, 1)).slice(0, tracesMax);
  const traced = await schedule.runApart(tracing, examples, tracesMax, (example) =>
    investigate(agents, workloads, example),
  );
  findings.push(...traced.flat());
  return { pairs: probed.map(({ result }) => result), denied: denied.length, findings };
}

async function probePairs(
  agents: Agents,
  source: TraceEndpoint,
  pairs: readonly Pair[],
  count: number,
): Promise<PairResult[]> {
  const results = await agents.probeAll(
    source,
    pairs.map(({ address }) => ({ address, port: 0, samples: count })),
  );
  return pairs.map((pair, index) => resultOf(pair, results[index]));
}

function resultOf(pair: Pair, probe: ProbeResult | undefined): PairResult {
  const quality = probe?.quality;
  const tookMs = quality?.rttMs ?? (probe?.outcome === 'answered' ? probe.tookMs : undefined);
  return { ...pair, ...(tookMs === undefined ? {} : { tookMs }), ...(quality === undefined ? {} : { quality }) };
}

const isClean = (result: PairResult | undefined): boolean =>
  result !== undefined && symptomOf(result) === undefined && !result.quality?.loss;

/** What is wrong with a pair, such as `unreachable`, or undefined if the pair works. */
export function symptomOf({ tookMs, quality }: PairResult): string | undefined {
  if (tookMs === undefined) return 'unreachable';
  if (quality !== undefined && isLossy(quality)) return `${percent(quality.loss)} loss`;
  return quality?.droppedBytes === undefined ? undefined : `drops packets above ${quality.mtu} bytes`;
}

async function investigate(agents: Agents, workloads: Workloads, { source, result }: Probed): Promise<Finding[]> {
  const containers = [source.container, result.to.container];
  const subject = containers.map(shortName).join(' to ');
  try {
    const path = pathTo(agents.topology, source, result.address);
    const { cause, reason } = explainAddedAddress(agents.topology, workloads, path) ?? (await follow(agents, path, 0));
    return reason === undefined ? [] : [{ level: 'problem', message: `${subject}: ${reason}`, containers, cause }];
  } catch (error) {
    return [failedToTest(subject, error, containers)];
  }
}
