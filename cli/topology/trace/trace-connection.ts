import { toAppError } from '../../../proto/rpc/error.ts';
import { problemWithFlowsTo } from '../../legacy/observations.ts';
import type { Agents } from '../agents.ts';
import type { Trace, TraceReport } from './draw-trace.ts';
import type { FailedLookup } from './explain-name.ts';
import { followAll } from './follow-probe.ts';
import { mapLimited } from '../../../proto/base/map-limited.ts';
import { publishes } from '../../../proto/model/network/port-range.ts';
import { shortName } from '../model.ts';
import { explainAddedAddress } from '../policy.ts';
import { untestedBackends } from './published-path.ts';
import { addressesOf, ownerOfDestination, preferIpv4 } from '../resolve.ts';
import { sharesNetwork } from '../sidecars.ts';
import { backendsOf, pathTo, type TraceEndpoint } from './trace-path.ts';
import { furtherSources } from './trace-sources.ts';
import { noHealthyTask, unreachablePorts } from '../workloads.ts';

const concurrentTraces = 8;

interface TraceOptions {
  readonly port: number;
  /** An output list, to which the names of the containers on the traced paths are appended. */
  readonly involved: string[];
}

/** The part of a report that belongs to one source. */
interface SourceReport extends Pick<TraceReport, 'addresses' | 'traces'> {
  readonly untested: readonly string[];
  readonly reason: string | undefined;
}

/** Traces from `lookup.from` and from some of the `others`, which are further tasks of its service. */
export async function traceFromAll(
  agents: Agents,
  asked: FailedLookup,
  others: readonly TraceEndpoint[],
  options: TraceOptions,
): Promise<TraceReport> {
  const { sidecar, container } = asked.from;
  const owner = ownerOfDestination(asked);
  const lookup = { ...asked, name: owner ?? asked.name };
  const unnamed =
    owner === undefined
      ? []
      : [`${sharesNetwork(asked.name, owner)}, and has no DNS name of its own, so programs must connect to ${owner}`];
  // A program would use a service's name, and fail. Only a trace accepts the name of a task.
  const isService = asked.workloads.services.some(({ spec }) => spec.name === owner);
  const notes = [
    ...(sidecar === undefined ? [] : [sharesNetwork(shortName(sidecar), shortName(container))]),
    ...(isService ? [] : unnamed),
  ];
  const resolved = await addressesOf(agents, lookup);
  const targetCount = targetsOf(lookup, preferIpv4(resolved).addresses).length;
  const { chosen, untested: skipped } = furtherSources(lookup.from, others, lookup.workloads, targetCount);
  options.involved.push(...chosen.map(({ container }) => container));
  const shared = { ...options, concurrency: Math.ceil(concurrentTraces / (chosen.length + 1)) };
  // Resolve the name again for each further source, because each host has its own DNS server and load-balancing rules.
  const further = chosen.map((from) =>
    addressesOf(agents, { ...lookup, from })
      .then((own) => traceFrom(agents, { ...lookup, from }, own, shared))
      .catch((error: unknown): SourceReport => {
        const { code, message } = toAppError(error);
        if (code === 'cancelled' || code === 'forbidden') throw error;
        return { addresses: [], traces: [], untested: [], reason: `on ${from.host}: ${message}` };
      }),
  );
  const reports = await Promise.all([traceFrom(agents, lookup, resolved, shared), ...further]);
  const untested = [...new Set([...reports.flatMap((report) => report.untested), ...skipped])];
  const reason = [...new Set(reports.flatMap((report) => report.reason ?? [])), ...(isService ? unnamed : [])].join(
    '; ',
  );
  return {
    name: lookup.name,
    addresses: [...new Set(reports.flatMap(({ addresses }) => addresses))],
    port: options.port,
    traces: reports.flatMap(({ traces }) => traces),
    ...(untested.length === 0 ? {} : { untested }),
    ...(notes.length === 0 ? {} : { notes }),
    ...(reason === '' ? {} : { reason }),
  };
}

function targetsOf({ topology, from }: FailedLookup, addresses: readonly string[]): string[] {
  return [...new Set(addresses.flatMap((address) => backendsOf(topology, from, address)))];
}

async function traceFrom(
  agents: Agents,
  lookup: FailedLookup,
  resolved: readonly string[],
  { port, involved, concurrency }: TraceOptions & { readonly concurrency: number },
): Promise<SourceReport> {
  const { topology, workloads, from } = lookup;
  const { addresses, untested: skipped } = preferIpv4(resolved);
  const targets = targetsOf(lookup, addresses);
  const paths = targets.map((address) => pathTo(topology, from, address));
  involved.push(...paths.flatMap(({ to }) => to?.container ?? []));
  const [followed, audit] = await Promise.all([
    mapLimited(paths, concurrency, (path) => followAll(agents, path, port)),
    agents.audit(from),
  ]);
  const traces = followed.flat().map((trace) => withAddedAddress(lookup, trace));
  const taken = traces.map(({ way }) => way);
  involved.push(...taken.flatMap(({ to }) => to?.container ?? []));
  const untested = [...paths.flatMap((path) => untestedBackends(topology, path, port, taken)), ...skipped];
  const virtual = addresses.filter((address) => !targets.includes(address));
  const service = workloads.services.find(
    ({ spec, ports }) =>
      virtual.some((address) => topology.services[address] === spec.name) ||
      (paths.some(({ entry }) => entry !== undefined) &&
        ports.some((each) => each.protocol === 'TCP' && publishes(each, port) && port !== 0)),
  );
  const reason =
    (service && noHealthyTask(workloads, service)) ??
    (service && virtual.length === 0 && traces.some((one) => one.reason)
      ? unreachablePorts(workloads, service)
      : undefined) ??
    (await testVirtualAddresses(agents, from, { addresses: virtual, port, traces })) ??
    problemWithFlowsTo(audit, addresses);
  return { addresses, traces, untested, reason };
}

/** Replaces the diagnosis of a failed trace to an added address that a policy rules out. No rule in a label would allow that connection. */
function withAddedAddress({ topology, workloads }: FailedLookup, trace: Trace): Trace {
  if (trace.reason === undefined || trace.cause === 'unenforced') return trace;
  const diagnosis = explainAddedAddress(topology, workloads, trace.way);
  if (diagnosis === undefined) return trace;
  const { policy: _, ...rest } = trace;
  return { ...rest, ...diagnosis };
}

/**
 * Tests the virtual IPs, and returns the fault if there is one. The traces go directly to the tasks, so they do not test the load-balancing
 * rule.
 */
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
