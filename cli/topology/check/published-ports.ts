import { command } from '../../../proto/base/text/command-line.ts';
import type { ObservedPort, ProbeResult } from '../../../proto/model/index.ts';
import { partyOfService } from '../../../proto/model/network/policy.ts';
import { publishes } from '../../../proto/model/network/port-range.ts';
import { labelsOfPorts } from '../port-labels.ts';
import type { Trace } from '../trace/draw-trace.ts';
import { followAll } from '../trace/follow-probe.ts';
import { hostNamed, localAddress } from '../model.ts';
import { explainPolicy, type Ruling } from '../policy.ts';
import { candidatesOf, type Candidate } from '../trace/published-path.ts';
import { hostEndpoint, pathTo, type TracePath } from '../trace/trace-path.ts';
import { unreachablePorts } from '../workloads.ts';
import {
  concurrentHosts,
  denialOf,
  failedToTest,
  ruledOut,
  tracesMax,
  tracing,
  type CheckContext,
  type Finding,
  type Section,
} from './section.ts';
import { readDemand, type Demand } from './on-demand.ts';
import { testTcpQuality } from './tcp-quality.ts';

interface PortTest {
  readonly host: string;
  /** The host that connects to the port. It is another node where possible, because a host's own connections bypass its FORWARD chain. */
  readonly client: string;
  readonly address: string;
  readonly port: number;
  readonly backends: number;
  /** Undefined unless the port is opened on demand. */
  readonly demand: Demand | undefined;
}

/**
 * How many connections are made to a port. A published port picks its backend at random, so reaching all backends takes several connections
 * for each.
 */
const connections = { perBackend: 8, max: 24 };
const measuring = { portsPerHostMax: 8, backendsMax: 8 };

/** Whether a connection shows that the port works. An idle port is refused by its container, which shows that packets get there. */
const passes = ({ demand }: PortTest, outcome: ProbeResult['outcome'] | undefined): boolean =>
  outcome === 'answered' || (outcome === 'refused' && demand === 'idle');

/** Connects to every published TCP port on every node. Of a run of idle ports, only the first is tried. */
export async function checkPublishedPorts(context: CheckContext): Promise<Section> {
  const { agents, schedule, hosts } = context;
  const findings: Finding[] = [];
  const portsOf = (host: string): readonly ObservedPort[] => hostNamed(agents.topology, host)?.publishedPorts ?? [];
  const demandOf = await readDemand(context);
  const idle: ObservedPort[] = [];
  const all = hosts.flatMap((host, index) => {
    const own = agents.topology.hosts.find(({ name }) => name === host)?.address || '127.0.0.1';
    const next = hosts[(index + 1) % hosts.length] ?? host;
    return portsOf(host)
      .filter(({ protocol }) => protocol === 'tcp')
      .flatMap((published): PortTest | [] => {
        const { hostIp, port, targets } = published;
        const demand = demandOf(host, published);
        if (demand === 'idle') {
          const continues = idle.at(-1)?.port === port - 1;
          idle.push(published);
          if (continues) return [];
        }
        const backends = targets.filter((target) => target.startsWith('[') === (hostIp || own).includes(':')).length;
        const isRemote = next !== host && (hostIp === '' || hostIp === own);
        return isRemote
          ? { host, client: next, address: own, port, backends, demand }
          : { host, client: host, address: hostIp || localAddress(agents.topology, host, own), port, backends, demand };
      });
  });
  const objections = all.map((test) => ({ test, finding: ruledOut(rulingsOf(context, test)) }));
  const tests = objections.flatMap(({ test, finding }) => (finding === undefined ? test : []));
  const closed = objections.flatMap(({ test, finding }) => (finding === undefined ? [] : { test, finding }));
  findings.push(
    ...(await schedule.runApart('testing closed ports', closed, concurrentHosts, ({ test, finding }) =>
      testClosed(context, test, finding),
    )),
  );
  const denied = findings.filter(({ level }) => level === 'denied').length;
  const working = new Set<PortTest>();
  const failures = await schedule.run(
    'connecting to published ports',
    [...Map.groupBy(tests, ({ client }) => client)],
    async ([client, own]) => {
      try {
        const failed = await failingTests(context, client, own);
        for (const test of own) if (!failed.includes(test)) working.add(test);
        return failed;
      } catch (error) {
        findings.push(failedToTest(`published ports from ${client}`, error));
        return [];
      }
    },
  );
  const verdicts = await schedule.runApart(tracing, [...failures.flat().entries()], concurrentHosts, ([index, test]) =>
    investigate(context, test, index < tracesMax),
  );
  for (const [index, test] of failures.flat().entries()) if (verdicts[index] === undefined) working.add(test);
  const listening = tests.filter(({ demand }) => demand !== 'idle');
  const accepting = listening.filter((test) => working.has(test));
  const { measured, findings: degraded } = await measure(context, accepting);
  findings.push(...verdicts.flatMap((verdict) => verdict ?? []), ...degraded);
  const others = labelsOfPorts(
    hosts.flatMap(portsOf).flatMap((one) => (one.protocol === 'tcp' ? [] : { ...one, hostIp: '' })),
  );
  if (others.length > 0)
    findings.push({ level: 'untested', message: `published ports other than TCP: ${others.join(', ')}` });
  if (idle.length > 0) {
    const labels = labelsOfPorts(idle).join(', ');
    findings.push({
      level: 'untested',
      message: `published ports without a listener, which may be opened on demand: ${labels}`,
    });
  }
  const accepted = `${accepting.length} of ${listening.length} accept connections${hosts.length === 1 ? ' from the host itself' : ''}`;
  const summary = [
    ...(listening.length === 0 ? [] : [`${accepted}, ${measured} pass full-size packets`]),
    ...(denied === 0 ? [] : [`${denied} denied by policy`]),
  ];
  return { name: 'published ports', summary: summary.join(', ') || 'none to test', findings };
}

/**
 * Connects to each port, and returns the tests that failed. An older agent makes only one connection per request, so it is asked again
 * until all connections are made.
 */
async function failingTests({ agents }: CheckContext, client: string, tests: readonly PortTest[]): Promise<PortTest[]> {
  const failed: PortTest[] = [];
  let due = tests.map((test) => ({
    test,
    left: Math.min(connections.max, 1 + Math.max(0, test.backends - 1) * connections.perBackend),
  }));
  while (due.length > 0) {
    const results = await agents.probeAll(
      hostEndpoint(client),
      due.map(({ test: { address, port }, left }) => ({ address, port, connections: left })),
    );
    due = due.flatMap(({ test, left }, index) => {
      const { outcome, connections: made = 1 } = results[index] ?? {};
      if (!passes(test, outcome)) failed.push(test);
      return outcome === 'answered' && made < left ? { test, left: left - made } : [];
    });
  }
  return failed;
}

function candidatesFor(
  { agents: { topology } }: CheckContext,
  test: PortTest,
): { path: TracePath; candidates: Candidate[] } {
  const path = pathTo(topology, hostEndpoint(test.client), test.address);
  return { path, candidates: candidatesOf(topology, path, test.port) };
}

/**
 * What network policies say about a connection to the port. Only the first backend is judged, because all backends of a port belong to one
 * service.
 */
function rulingsOf(context: CheckContext, test: PortTest): Ruling[] {
  if (!context.workloads.services.some((service) => partyOfService(service).policy)) return [];
  const {
    path,
    candidates: [backend],
  } = candidatesFor(context, test);
  return backend === undefined ? [] : context.agents.judge({ ...path, to: backend.to, published: backend }, test.port);
}

/**
 * Checks a port that its service's policy closes to the client, and reports it if it accepts the connection anyway. In audit mode, no
 * connection is made.
 */
async function testClosed(context: CheckContext, test: PortTest, finding: Finding): Promise<Finding> {
  const { client, host, address, port } = test;
  const subject = `port ${port} on ${host}`;
  try {
    const result =
      finding.level === 'denied' ? await context.agents.probe(hostEndpoint(client), { address, port }) : undefined;
    if (result?.outcome !== 'answered')
      return { ...finding, message: `port ${port} from the nodes: ${finding.message}` };
    const leak = explainPolicy(rulingsOf(context, test), true);
    return leak === undefined
      ? { level: 'untested', message: `${subject}: it admits ${client}, which may have an allowed address` }
      : { level: 'problem', message: `${subject}, from ${client}: ${leak.reason}`, cause: leak.cause };
  } catch (error) {
    return failedToTest(subject, error);
  }
}

/**
 * Tests loss and packet size through the working ports. Each node tests a limited number of ports, and different nodes test different ones.
 */
async function measure(
  context: CheckContext,
  working: readonly PortTest[],
): Promise<{ measured: number; findings: Finding[] }> {
  const chosen = [...Map.groupBy(working, ({ host }) => host).values()].flatMap((own, index) => {
    const start = (index * measuring.portsPerHostMax) % own.length;
    return [...own.slice(start), ...own.slice(0, start)].slice(0, measuring.portsPerHostMax);
  });
  const gap = (detail: string): Finding => ({
    level: 'untested',
    message: `full-size packets and loss through ${detail}`,
  });
  let faults = 0;
  const verdicts = await context.schedule.run(
    'measuring published ports',
    chosen,
    async (test): Promise<Finding | undefined> => {
      const { client, host, address, port } = test;
      if (faults >= tracesMax) return gap(`further published ports, after ${tracesMax} faults`);
      const { candidates } = candidatesFor(context, test);
      const servers = candidates
        .slice(0, measuring.backendsMax)
        .map(({ to, taskAddress, gateway }) => ({ ...to, address: gateway?.inner ?? taskAddress }));
      try {
        const route = { from: hostEndpoint(client), entry: host, address, port, servers };
        const { fault, containers = [], untested } = await testTcpQuality(context.agents, route);
        if (fault === undefined) return untested === undefined ? undefined : gap(`port ${port}: ${untested}`);
        faults += 1;
        const level = fault.cause === 'user-rule' ? 'warning' : 'problem';
        return {
          level,
          message: `port ${port} on ${host}, from ${client}: ${fault.reason}`,
          containers,
          cause: fault.cause,
        };
      } catch (error) {
        return failedToTest(`port ${port} on ${host}`, error);
      }
    },
  );
  const findings = verdicts.flatMap((verdict) => verdict ?? []);
  const measured = chosen.length - findings.length;
  if (chosen.length < working.length) findings.push(gap(`more than ${measuring.portsPerHostMax} ports of a node`));
  return { measured, findings };
}

/** Finds out why a port failed its test. Returns undefined if the port works after all. */
async function investigate(context: CheckContext, test: PortTest, shouldTrace: boolean): Promise<Finding | undefined> {
  const { host, client, address, port } = test;
  const { agents, workloads } = context;
  const subject = `port ${port} on ${host}`;
  const service = workloads.services.find(({ ports }) =>
    ports.some((each) => each.protocol === 'TCP' && publishes(each, port)),
  );
  const about = service === undefined ? {} : { serviceId: service.id };
  const local = client === host ? address : localAddress(agents.topology, host, address);
  const localOutcome = async (): Promise<ProbeResult['outcome']> =>
    (await agents.probe(hostEndpoint(host), { address: local, port })).outcome;
  const trace = async (from: string, to: string): Promise<Trace | undefined> =>
    (await followAll(agents, pathTo(agents.topology, hostEndpoint(from), to), port)).find(
      ({ reason, cause }) => reason !== undefined && (cause !== 'listener' || test.demand === undefined),
    );
  const unreachable = service && unreachablePorts(workloads, service);
  if (unreachable !== undefined) return { level: 'problem', message: `${subject}: ${unreachable}`, ...about };
  try {
    if (!shouldTrace) {
      // Test the port once more, because a busy host may only have answered late.
      if ((await failingTests(context, client, [test])).length === 0) return undefined;
      const outcome = await localOutcome();
      const isWorking = passes(test, outcome);
      const symptom = isWorking
        ? `does not answer ${client}`
        : `${outcome === 'refused' ? 'refuses' : 'does not answer'} even ${host} itself`;
      const message = `${subject} ${symptom}; run ${command('network', 'trace', client, `${host}:${port}`)}`;
      return { level: isWorking ? 'warning' : 'problem', message, ...about };
    }
    let result = await trace(client, address);
    if (result === undefined) return undefined;
    // A port that is filtered for the client but works on the host is only a warning. A provider's firewall often admits only a load
    // balancer, and the TS-USER chain exists to restrict clients.
    const isFiltered =
      (result.cause === 'underlay' && result.stations[1]?.there === 'missed' && client !== host) ||
      result.cause === 'user-rule';
    if (isFiltered && passes(test, await localOutcome()))
      return { level: 'warning', message: `${subject} answers only the host itself, not ${client}: ${result.reason}` };
    if (isFiltered) result = await trace(host, local);
    if (result === undefined) return undefined;
    const { cause, reason, way } = result;
    if (cause === 'policy') return denialOf(subject, reason);
    const mayBeRollout = cause === 'listener' || cause === 'unknown';
    const involved = mayBeRollout ? { ...about, containers: way.to === undefined ? [] : [way.to.container] } : {};
    return {
      level: cause === 'user-rule' ? 'warning' : 'problem',
      message: `${subject}: ${reason}`,
      cause,
      ...involved,
    };
  } catch (error) {
    return { ...failedToTest(subject, error), ...about };
  }
}
