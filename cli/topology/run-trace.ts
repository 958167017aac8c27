import { isIP } from 'node:net';
import { AppError } from '../../proto/rpc/error.ts';
import type { Context } from '../context.ts';
import { closestWord } from '../output/closest-word.ts';
import { Agents } from './agents.ts';
import { collectTopology, collectWorkloads } from './collect.ts';
import { hasFailed, type Trace, type TraceReport } from './draw-trace.ts';
import { containerNames, explainKnownName, explainUnknownName, type FailedLookup } from './explain-name.ts';
import { followAll } from './follow.ts';
import { mapLimited } from './map-limited.ts';
import { observationOf, shortName, supportsDiagnosis, type Host, type Topology } from './model.ts';
import { untestedBackends } from './published-path.ts';
import { traceNodes } from './trace-nodes.ts';
import {
  backendsOf,
  findContainers,
  hostEndpoint,
  parseTarget,
  pathTo,
  sharedAddresses,
  type TraceEndpoint,
} from './trace-path.ts';
import { isServing, noHealthyTask, retirementTest, type Workloads } from './workloads.ts';

/** During a rollout, each attempt can meet another task that is being replaced. */
const attemptsMax = { updating: 3, replaced: 8 };
const concurrentTraces = 8;

/**
 * Traces from a container, task, service or node to `name[:port]`. Throws `notFound`, with the cause, for a name that does not resolve.
 * If a task on the path is replaced meanwhile, the trace is repeated.
 */
export async function runTrace(context: Context, from: string, to: string, known?: Topology): Promise<TraceReport> {
  const { name, port } = parseTarget(to);
  for (let attempt = 1; ; attempt++) {
    // Read first, so that a rollout that ends while the hosts are read is noticed.
    const workloads = await collectWorkloads(context);
    const topology = (attempt === 1 ? known : undefined) ?? (await collectTopology(context));
    const source = findSource(topology, workloads, from);
    if (source.containerId === '' && port === 0 && findHost(topology, name) !== undefined)
      return runNodeTrace(context, from, name, topology);
    const involved = [source.container];
    const running = traceOnce(
      new Agents(context, topology),
      { topology, workloads, from: source, name },
      port,
      involved,
    );
    const failed = await running.then(hasFailed, () => true);
    if (!failed || attempt >= attemptsFor(workloads, await collectWorkloads(context), involved)) return running;
  }
}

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
  // Probes make a round trip, so either end can measure the path.
  const [from, to] = supportsDiagnosis(topology, ends[0].name) ? ends : ([ends[1], ends[0]] as const);
  requireDiagnosis(topology, supportsDiagnosis(topology, from.name) ? from : to);
  const agents = new Agents(context, topology);
  const paths = await agents.testPaths(from.name, [to.nodeId ?? observationOf(to)?.nodeId ?? '']);
  const traces = await Promise.all(paths.map((path) => traceNodes(agents, { ...path, from: from.name, to: to.name })));
  const report = { name: to.name, addresses: [...new Set(paths.map(({ vtep }) => vtep))], port: 0, traces };
  if ('error' in to.seen) return { ...report, reason: `${to.name}: ${to.seen.error}` };
  return paths.length > 0 ? report : { ...report, reason: `${from.name} has no tunnel to ${to.name}` };
}

/** Appends the names of the containers that it traces to `involved`. */
async function traceOnce(agents: Agents, lookup: FailedLookup, port: number, involved: string[]): Promise<TraceReport> {
  const { topology, workloads, from, name } = lookup;
  const addresses = await addressesOf(agents, lookup);
  const targets = [...new Set(addresses.flatMap((address) => backendsOf(topology, from, address)))];
  const ways = targets.map((address) => pathTo(topology, from, address));
  involved.push(...ways.flatMap(({ to }) => to?.container ?? []));
  const [followed, audit] = await Promise.all([
    mapLimited(ways, concurrentTraces, (way) => followAll(agents, way, port)),
    agents.audit(from),
  ]);
  const traces = followed.flat();
  const taken = traces.map(({ way }) => way);
  involved.push(...taken.flatMap(({ to }) => to?.container ?? []));
  const untested = ways.flatMap((way) => untestedBackends(topology, way, port, taken));
  const virtual = addresses.filter((address) => !targets.includes(address));
  const service = workloads.services.find(
    ({ spec, ports }) =>
      virtual.some((address) => topology.services[address] === spec.name) ||
      (ways.some(({ entry }) => entry !== undefined) &&
        ports.some((each) => each.protocol === 'TCP' && each.publishedPort === port && port !== 0)),
  );
  const reason =
    (service && noHealthyTask(workloads, service)) ??
    (await testVirtualAddresses(agents, from, { addresses: virtual, port, traces })) ??
    audit.problems.find((problem) => addresses.some((address) => problem.includes(` for ${address} `)));
  return {
    name,
    addresses,
    port,
    traces,
    ...(untested.length === 0 ? {} : { untested }),
    ...(reason === undefined ? {} : { reason }),
  };
}

/** The traces go to the tasks directly, so the load-balancing rule needs a test of its own. */
async function testVirtualAddresses(
  agents: Agents,
  from: TraceEndpoint,
  { addresses, port, traces }: { addresses: readonly string[]; port: number; traces: readonly Trace[] },
): Promise<string | undefined> {
  if (traces.some(({ reason }) => reason !== undefined)) return undefined;
  if (traces.length === 0) return `virtual IP ${addresses.join(', ')} has no backends on ${from.host}`;
  for (const address of addresses) {
    const targets = traces.map(() => ({ address, port }));
    const fails = async (): Promise<boolean> =>
      (await agents.probeAll(from, targets)).some(({ outcome }) => outcome !== 'answered');
    if ((await fails()) && (await fails()))
      return `every task answers, but virtual IP ${address} does not: a rule in ${shortName(from.container)} drops it or sends it to a wrong backend`;
  }
  return undefined;
}

function attemptsFor(before: Workloads, now: Workloads, involved: readonly string[]): number {
  if (involved.some(retirementTest(now))) return attemptsMax.replaced;
  const isUpdating = [before, now].some(({ services }) =>
    services.some(({ update }) => ['UPDATING', 'ROLLING_BACK'].includes(update.state)),
  );
  return isUpdating ? attemptsMax.updating : 1;
}

function findSource(topology: Topology, workloads: Workloads, reference: string): TraceEndpoint {
  const containers = findContainers(topology, reference);
  const serving = new Map(workloads.tasks.filter(isServing).map((task) => [task.status.containerId, task.specVersion]));
  // During a rollout, a task with the newest spec is the one that will stay.
  const rank = ({ containerId }: TraceEndpoint): number => serving.get(containerId) ?? -1;
  const [found] = containers.toSorted((a, b) => rank(b) - rank(a));
  if (found !== undefined) return found;
  const host = findHost(topology, reference);
  if (host !== undefined) return hostEndpoint(host.name);
  const service = workloads.services.find(({ spec }) => spec.name === reference);
  const silent = topology.hosts.filter((each) => observationOf(each) === undefined).map(({ name }) => name);
  const unseen = silent.length === 0 ? '' : ` (${silent.join(', ')} did not answer)`;
  const names = [
    ...workloads.services.map(({ spec }) => spec.name),
    ...containerNames(topology),
    ...topology.hosts.map(({ name }) => name),
  ];
  const close = service === undefined ? closestWord(reference, names) : undefined;
  const hint = close === undefined ? 'see `tsctl network topology`' : `did you mean "${close}"?`;
  throw new AppError(
    'notFound',
    (service && noHealthyTask(workloads, service)) ??
      `no container "${reference}" with its own network namespace was found${unseen}; ${hint}`,
  );
}

function findHost({ hosts }: Topology, reference: string): Host | undefined {
  return hosts.find(({ name, nodeId }) => name === reference || nodeId === reference);
}

function requireHost(topology: Topology, reference: string): Host {
  const host = findHost(topology, reference);
  if (host !== undefined) return host;
  throw new AppError(
    'notFound',
    `no node "${reference}" was found; from a node, trace to another node or to an IP address`,
  );
}

function requireDiagnosis(topology: Topology, { name, seen }: Host): void {
  if ('error' in seen) throw new AppError('unavailable', `cannot trace from ${name}: ${seen.error}`);
  if (!supportsDiagnosis(topology, name))
    throw new AppError('failedPrecondition', `upgrade ${name} to trace from it, or trace from one of its containers`);
}

/** Resolves the name as the container would. Users may also name a task or node, which its DNS server does not know. */
async function addressesOf(agents: Agents, lookup: FailedLookup): Promise<readonly string[]> {
  const { topology, from, name } = lookup;
  if (from.containerId === '') requireDiagnosis(topology, requireHost(topology, from.host));
  if (isIP(name) !== 0) return [name];
  if (from.containerId === '') return [requireHost(topology, name).address];
  const host = findHost(topology, name);
  // The host's resolver may map its own name to a loopback address.
  const resolved = (await agents.resolve(from, name)).filter(
    (address) => host === undefined || !address.startsWith('127.'),
  );
  if (resolved.length > 0) return preferIpv4(resolved);
  const problem = explainKnownName(lookup);
  if (problem !== undefined) throw new AppError('notFound', problem);
  const [other] = findContainers(topology, name);
  const shared = other === undefined ? [] : sharedAddresses(topology, from, other);
  if (shared.length > 0) return preferIpv4(shared);
  if (host !== undefined) return [host.address];
  throw new AppError('notFound', explainUnknownName(lookup, (await agents.audit(from, name)).resolvers[0]));
}

function preferIpv4(addresses: readonly string[]): readonly string[] {
  const ipv4 = addresses.filter((address) => isIP(address) === 4);
  return ipv4.length > 0 ? ipv4 : addresses;
}
