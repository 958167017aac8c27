import { partyOfService } from '../../../proto/model/network/policy.ts';
import type { Agents } from '../agents.ts';
import { shortName } from '../model.ts';
import { explainPolicy, withOutcome, type ProbePath, type Ruling } from '../policy.ts';
import { retirementTest, serviceLookup } from '../workloads.ts';
import { membersOf, pathBetween } from './pairs.ts';
import { concurrentHosts, failedToTest, type CheckContext, type Finding, type Section } from './section.ts';

/** Sends echo requests that the policies deny, and finds those that pass. There is no section if no policy is enforced. */
export async function checkPolicies(context: CheckContext): Promise<Section[]> {
  const { agents, schedule, workloads } = context;
  if (!workloads.services.some((service) => partyOfService(service).policy?.audit === false)) return [];
  const paths = deniedPaths(context);
  let blocked = 0;
  const bySource = [...Map.groupBy(paths, ({ from }) => from.container)];
  const findings = await schedule.runApart('testing policies', bySource, concurrentProbes, async ([container, own]) => {
    try {
      const leaks = await leaksOf(agents, own);
      blocked += own.length - leaks.length;
      return leaks;
    } catch (error) {
      return [failedToTest(`policies, from ${shortName(container)}`, error, [container])];
    }
  });
  const summary = paths.length === 0 ? 'none to test' : `${blocked} of ${paths.length} forbidden probes denied`;
  return [{ name: 'policies', summary, findings: findings.flat() }];
}

/**
 * The limit on concurrent policy probes. It is high because a denied probe only waits for replies that never come, which costs the agents
 * nothing.
 */
const concurrentProbes = 4 * concurrentHosts;

async function leaksOf(agents: Agents, paths: readonly ProbePath[]): Promise<Finding[]> {
  const [first] = paths;
  if (first === undefined) return [];
  const results = await agents.probeAll(
    first.from,
    paths.map(({ address }) => ({ address, port: 0, count: 3 })),
  );
  return paths.flatMap((path, index): Finding[] => {
    const leak = results[index]?.outcome === 'answered' ? explainPolicy(agents.judge(path, 0), true) : undefined;
    if (leak === undefined) return [];
    const containers = [path.from, path.to].flatMap((end) => end?.container ?? []);
    const subject = `ping from ${shortName(path.from.container)} to ${shortName(path.to?.container ?? path.address)}`;
    return [{ level: 'problem', message: `${subject}: ${leak.reason}`, containers, cause: leak.cause }];
  });
}

/**
 * Chooses the paths to probe that a network policy denies. For each address and policy label of a task, these are one denied peer on its
 * host, one on another host, and a node for outbound traffic. A peer that only this label denies is preferred, because the peer's own
 * policy could hide a fault.
 */
export function deniedPaths({ agents, workloads, hosts }: CheckContext): ProbePath[] {
  const { topology, judge } = agents;
  const isRetiring = retirementTest(workloads);
  const serviceOf = serviceLookup(workloads);
  const chosen = new Map<string, ProbePath>();
  const choose = (candidates: readonly ProbePath[], direction: Ruling['direction']): void => {
    const denials = (path: ProbePath): Ruling[] => withOutcome(judge(path, 0), 'denied');
    const isOwn = (ruling: Ruling): boolean => ruling.direction === direction;
    const isDeniedByIt = (each: ProbePath): boolean => denials(each).some(isOwn);
    const path =
      candidates.find((each) => isDeniedByIt(each) && denials(each).every(isOwn)) ?? candidates.find(isDeniedByIt);
    if (path !== undefined) chosen.set(`${path.from.containerId} ${path.address}`, path);
  };
  for (const { members: all } of membersOf(topology, isRetiring)) {
    const members = all.filter(({ host }) => hosts.includes(host));
    for (const own of members) {
      const service = serviceOf(own.container);
      if (service === undefined || partyOfService(service).policy?.audit !== false) continue;
      const peers = members.filter(({ address }) => address.includes(':') === own.address.includes(':'));
      for (const group of Map.groupBy(peers, ({ host }) => host === own.host).values()) {
        // Consider only one task of each peer service.
        const some = [
          ...new Map(
            group.flatMap((peer) =>
              peer.containerId === own.containerId ? [] : [[serviceOf(peer.container), peer] as const],
            ),
          ).values(),
        ];
        choose(
          some.map((peer) => pathBetween(peer, own)),
          'allow-from',
        );
        choose(
          some.map((peer) => pathBetween(own, peer)),
          'allow-to',
        );
      }
      const address = topology.hosts.find(({ name }) => name === own.host)?.address ?? '';
      if (address !== '') choose([{ from: own, sender: '', address, network: { driver: '' } }], 'allow-to');
    }
  }
  return [...chosen.values()];
}
