import { sleep } from '../../../proto/base/clock.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Context } from '../../context.ts';
import { closestWord } from '../../../proto/base/text/closest-word.ts';
import { Agents } from '../agents.ts';
import { collectTopology, collectWorkloads } from '../collect.ts';
import { hasFailed, type TraceReport } from './draw-trace.ts';
import { containerNames } from './explain-name.ts';
import { observationOf, supportsDiagnosis, type Topology } from '../model.ts';
import { policyDelayMs } from '../policy.ts';
import { findHost, requireDiagnosis, requireHost } from '../resolve.ts';
import { networkOwnerOf, sharesNetwork } from '../sidecars.ts';
import { traceFromAll } from './trace-connection.ts';
import { traceNodes } from './trace-nodes.ts';
import { findContainers, hostEndpoint, parseTarget, type TraceEndpoint } from './trace-path.ts';
import { rankSources } from './trace-sources.ts';
import { isRollingOut, noHealthyTask, retirementTest, type Workloads } from '../workloads.ts';

/**
 * The most attempts at a trace while a service is being updated, and after a task on the path was replaced. During a rollout, each attempt
 * can meet another task that is being replaced.
 */
const attemptsMax = { updating: 3, replaced: 8 };

/**
 * Traces from a container, task, service or node to `name[:port]`. Throws `notFound`, with the cause, for a name that does not resolve.
 * If a task on the path is replaced meanwhile, the trace is repeated.
 */
export async function runTrace(context: Context, from: string, to: string, known?: Topology): Promise<TraceReport> {
  const { name, port } = parseTarget(to);
  for (let attempt = 1; ; attempt++) {
    // Read the services before the hosts, so that a rollout that ends while the hosts are being read is noticed.
    const workloads = await collectWorkloads(context);
    const topology = (attempt === 1 ? known : undefined) ?? (await collectTopology(context));
    const [source = findHostSource(topology, workloads, from), ...others] = rankSources(
      findContainers(topology, from),
      workloads,
    );
    if (source.containerId === '' && port === 0 && findHost(topology, name) !== undefined)
      return runNodeTrace(context, from, name, topology);
    const involved = [source.container];
    const running = traceFromAll(
      new Agents(context, topology, workloads),
      { topology, workloads, from: source, name },
      others,
      {
        port,
        involved,
      },
    );
    const failed = await running.then(hasFailed, () => true);
    // If a policy was not enforced, wait and trace once more, because a new policy takes a moment to reach the hosts.
    if (failed && attempt === 1 && (await running.then(isUnenforced, () => false))) {
      await sleep(context.io.clock, policyDelayMs, context.io.signal);
      continue;
    }
    if (!failed || attempt >= attemptsFor(workloads, await collectWorkloads(context), involved)) return running;
  }
}

const isUnenforced = ({ traces }: TraceReport): boolean => traces.some(({ cause }) => cause === 'unenforced');

/** Traces the tunnels between two nodes, given by hostname or ID. */
export async function runNodeTrace(
  context: Context,
  fromNode: string,
  toNode: string,
  known?: Topology,
): Promise<TraceReport> {
  const topology = known ?? (await collectTopology(context));
  const ends = [requireHost(topology, fromNode), requireHost(topology, toNode)] as const;
  if (ends[0] === ends[1])
    throw new AppError('invalid', `a trace between nodes needs two different nodes, not ${ends[0].name} twice`);
  // Start from the other node if the first cannot take part in a diagnosis. Probes make a round trip, so either end can measure the path.
  const [from, to] = supportsDiagnosis(topology, ends[0].name) ? ends : ([ends[1], ends[0]] as const);
  requireDiagnosis(topology, supportsDiagnosis(topology, from.name) ? from : to);
  const agents = new Agents(context, topology);
  const paths = await agents.testPaths(from.name, [to.nodeId ?? observationOf(to)?.nodeId ?? '']);
  const traces = await Promise.all(paths.map((path) => traceNodes(agents, { ...path, from: from.name, to: to.name })));
  const report = { name: to.name, addresses: [...new Set(paths.map(({ vtep }) => vtep))], port: 0, traces };
  if ('error' in to.seen) return { ...report, reason: `${to.name}: ${to.seen.error}` };
  return paths.length > 0 ? report : { ...report, reason: `${from.name} has no tunnel to ${to.name}` };
}

function attemptsFor(before: Workloads, now: Workloads, involved: readonly string[]): number {
  if (involved.some(retirementTest(now))) return attemptsMax.replaced;
  const isUpdating = [before, now].some(({ services }) => services.some(isRollingOut));
  return isUpdating ? attemptsMax.updating : 1;
}

/** Resolves a trace source that matches no container to a node. Throws `notFound`, with the cause, if it is not a node either. */
export function findHostSource(topology: Topology, workloads: Workloads, reference: string): TraceEndpoint {
  const host = findHost(topology, reference);
  if (host !== undefined) return hostEndpoint(host.name);
  const service = workloads.services.find(({ spec }) => spec.name === reference);
  const silent = topology.hosts.flatMap(({ name, seen }) => ('error' in seen ? { name, ...seen } : []));
  const [first] = silent;
  if (first !== undefined && silent.length === topology.hosts.length)
    throw new AppError('notFound', `the containers of no node can be listed; ${first.name}: ${first.error}`);
  const unseen = first === undefined ? '' : ` (${silent.map(({ name }) => name).join(', ')} did not answer)`;
  const names = [
    ...workloads.services.map(({ spec }) => spec.name),
    ...containerNames(topology),
    ...topology.hosts.map(({ name }) => name),
  ];
  const inStack = workloads.services.find(({ spec }) => spec.name.endsWith(`_${reference}`))?.spec.name;
  const close = service === undefined ? (inStack ?? closestWord(reference, names)) : undefined;
  const guess = close === undefined ? 'see `tsctl network topology`' : `did you mean "${close}"?`;
  const isHostNetwork = (id: string): boolean =>
    workloads.networks.some((one) => one.id === id && one.spec.driver === 'host');
  if (service?.spec.task.networks.some(({ network }) => isHostNetwork(network)) && !noHealthyTask(workloads, service))
    throw new AppError('notFound', `service ${reference} uses its node's network, so trace from that node`);
  // An older agent does not report its sidecars.
  const owner = networkOwnerOf(workloads.services, reference);
  const hint = owner === reference ? guess : `${sharesNetwork(reference, owner)}, so trace from that`;
  throw new AppError(
    'notFound',
    (service && noHealthyTask(workloads, service)) ??
      `no container "${reference}" with its own network namespace was found${unseen}; ${hint}`,
  );
}
