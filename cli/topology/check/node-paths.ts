import { mapLimited } from '../../../proto/base/map-limited.ts';
import { observationOf } from '../model.ts';
import { pathProblem, pathsOf, summarizePaths, type HostPath } from '../paths.ts';
import { reducedMtuPathsOf } from '../problems.ts';
import { traceNodes } from '../trace-nodes.ts';
import { concurrentHosts, failedToTest, tracesMax, type CheckContext, type Finding, type Section } from './section.ts';

/** In a larger cluster each node tests its successors and the paths that it is watching. */
const successorsMax = 100;

export async function checkNodePaths({ agents, hosts }: CheckContext): Promise<Section & { paths: HostPath[] }> {
  const { topology } = agents;
  const findings: Finding[] = [];
  const ids = topology.hosts.flatMap((host) => observationOf(host)?.nodeId ?? []);
  const measured = await mapLimited(topology.hosts, concurrentHosts, async (host) => {
    const seen = observationOf(host);
    if (seen === undefined || !hosts.includes(host.name)) return host;
    const next = ids.indexOf(seen.nodeId) + 1;
    const watched = (seen.paths ?? []).map(({ nodeId }) => nodeId).filter((id) => ids.includes(id));
    try {
      const paths = await agents.testPaths(host.name, [
        ...[...ids, ...ids].slice(next, next + successorsMax),
        ...watched,
      ]);
      return { ...host, seen: { ...seen, paths } };
    } catch (error) {
      findings.push(failedToTest(`paths from ${host.name}`, error));
      return host;
    }
  });
  const paths = pathsOf({ ...topology, hosts: measured });
  const faulty = paths.filter((path) => pathProblem(topology, path) !== undefined);
  // A trace covers both directions.
  const pairs = Map.groupBy(faulty, ({ from, to, encrypted }) => [from, to, String(encrypted)].toSorted().join());
  const traced = [...pairs.values()]
    .flatMap((pair) => pair.slice(0, 1))
    .map(async (path, index): Promise<Finding> => {
      const trace = index < tracesMax ? await traceNodes(agents, path).catch(() => undefined) : undefined;
      return {
        level: 'problem',
        message: `${path.from} to ${path.to}: ${trace?.reason ?? pathProblem(topology, path)}`,
      };
    });
  findings.push(...(await Promise.all(traced)));
  for (const path of reducedMtuPathsOf(topology))
    findings.push({ level: 'warning', message: `reduced path MTU from ${path}` });
  return {
    name: 'node paths',
    summary: summarizePaths(topology, paths) ?? 'not tested: only one node is visible',
    findings,
    paths,
  };
}
