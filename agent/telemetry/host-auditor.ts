import { existsSync, readFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { backoffMs, type Clock } from '../../proto/base/index.ts';
import type { ClosedPorts } from '../../proto/gen/tallship/v1/ClosedPorts.ts';
import type { CrowdedTable } from '../../proto/gen/tallship/v1/CrowdedTable.ts';
import type { DockerCopy } from '../../proto/gen/tallship/v1/DockerCopy.ts';
import type { NodeAudit } from '../../proto/gen/tallship/v1/NodeAudit.ts';
import type { Finding } from '../../proto/model/health/host-checks.ts';
import { faultsOfObservation, foreignAddresses } from '../../proto/model/health/network-fault.ts';
import { failureCount, type Flow, type PathSample } from '../../proto/model/health/telemetry.ts';
import type { Listener, Observation } from '../../proto/model/index.ts';
import { isCrowded, isFull, readKernelTables, type KernelTable } from '../../proto/model/network/kernel-tables.ts';
import { ingressPorts } from '../../proto/model/routes/ingress-settings.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import { closedPorts, listensOnAll, openPortsOf } from '../../proto/model/network/on-demand-ports.ts';
import type { PortRange } from '../../proto/model/network/port-range.ts';
import { listenersIn, probeHalfOpen, type HostNetwork, type ListenerHistory } from '../network/index.ts';
import { withoutPrefixLength } from '../network/records.ts';
import { examineHost, HostFindings } from './host-findings.ts';
import { findDockerCopies } from './imported-projects.ts';
import { PortProber, publishedTargets, type PortTarget } from './port-prober.ts';
import { ProxyProber } from './proxy-prober.ts';

/** What the auditor reads from its host. */
export interface AuditedHost {
  readonly nodeId: () => string;
  /** A number that changes whenever a client examines the host's network. */
  readonly examinations: () => number;
  readonly kernelTables: () => KernelTable[];
  /** Reads every network namespace, so it is expensive. */
  readonly networkFaults: () => Promise<string[]>;
  readonly publishers: () => Publisher[];
  readonly listenerHistory: ListenerHistory;
  /** Connects to a node's proxy ports, and returns those that do not accept the connection. */
  readonly probeProxy: (nodeId: string) => Promise<number[]>;
  /** The published TCP ports to probe on this node and on the node `peerId`. */
  readonly publishedPorts: (peerId: string | undefined, closed: readonly ClosedPorts[]) => PortTarget[];
  /** Returns for each target whether it answers. */
  readonly answers: (targets: readonly PortTarget[]) => Promise<boolean[]>;
  /** Runs the checks of `doctor`. It starts programs, so it is expensive. */
  readonly examine: (paths: readonly PathSample[], peerId: string | undefined) => Promise<Finding[]>;
  readonly dockerCopies: () => Promise<DockerCopy[]>;
}

/** A task's container with published TCP ports. */
interface Publisher {
  readonly service: string;
  readonly containerId: string;
  readonly ports: readonly Pick<PortRange, 'targetPort' | 'count'>[];
  readonly listeners: () => Listener[];
}

/** What the node saw during one report's interval. */
export interface Interval {
  readonly flows?: readonly Flow[];
  /** Why flows are missing. It counts only together with `flows`, which is absent if the user has turned them off. */
  readonly flowWarning?: string;
  readonly paths: readonly PathSample[];
  readonly runsProxy: boolean;
}

const periodMs = 30_000;
/** How often the expensive checks run on a node that shows no symptom. */
const quietPeriodMs = 15 * 60_000;
const faultsMax = 20;

/** Checks the host in the background for the faults that `doctor`, `network check` and `stack status` look for on request. */
export class HostAuditor {
  readonly #host: AuditedHost;
  readonly #clock: Clock;
  readonly #findings: HostFindings;
  readonly #ports: PortProber;
  readonly #proxy: ProxyProber;
  #audit: Omit<NodeAudit, 'proxyProbes'> | undefined;
  #isRunning = false;
  #hasFailed = false;
  #checkedAtMs: number;
  #examinedAtMs: number;
  #examinations = 0;
  #hasSymptom = false;
  /** How many expensive checks in a row followed a symptom. They back off, because some applications always have failing connections. */
  #symptomRuns = 0;
  #networkFaults: string[] = [];
  #overflows = new Map<string, number>();
  /** The containers with lasting listeners on all their published ports. They are read again only with the expensive checks. */
  readonly #listening = new Set<string>();

  constructor(host: AuditedHost, clock: Clock) {
    this.#host = host;
    this.#clock = clock;
    this.#findings = new HostFindings(clock);
    this.#ports = new PortProber(host.answers);
    this.#proxy = new ProxyProber(host.probeProxy, clock);
    this.#checkedAtMs = this.#examinedAtMs = clock.now();
  }

  /** Starts the checks that are due, and returns the latest result without waiting for them. There is none before the first checks end. */
  next(interval: Interval): NodeAudit | undefined {
    const { flows = [], paths } = interval;
    this.#hasSymptom ||= flows.some((flow) => failureCount(flow) > 0) || paths.some(({ state }) => state !== 'up');
    // Use the absolute difference, so that a clock which is set back does not suspend the checks.
    if (!this.#isRunning && Math.abs(this.#clock.now() - this.#checkedAtMs) >= periodMs) void this.#run(interval);
    const proxyProbes = this.#proxy.next(() => (interval.runsProxy ? this.#nextPeer(interval) : undefined));
    return this.#audit && { ...this.#audit, proxyProbes };
  }

  async #run(interval: Interval): Promise<void> {
    this.#isRunning = true;
    this.#checkedAtMs = this.#clock.now();
    let error = interval.flows && interval.flowWarning ? `it cannot record flows: ${interval.flowWarning}` : '';
    const attempt = <T>(check: () => T[] | Promise<T[]>): Promise<T[]> =>
      Promise.try(check).catch((cause: unknown) => {
        error = toAppError(cause).message;
        return [];
      });
    const networkFaults = await attempt(() => this.#checkNetwork());
    const tables = await attempt(() => this.#checkTables());
    const closed = await attempt(() => this.#checkPorts());
    const peerId = this.#nextPeer(interval);
    error ||= this.#proxy.error;
    const portProbes = await attempt(() => this.#ports.probe(this.#host.publishedPorts(peerId, closed)));
    const hostFindings = await this.#findings.next(this.#host.examinations(), () =>
      this.#host.examine(interval.paths, peerId),
    );
    // Keep the last result while Docker does not answer, because its containers may still run.
    const dockerCopies = await this.#host.dockerCopies().catch(() => this.#audit?.dockerCopies ?? []);
    // Report only an error that repeats, because a read fails if its container stops in the middle of it.
    this.#audit = {
      networkFaults,
      tables,
      closedPorts: closed,
      portProbes,
      hostFindings,
      dockerCopies,
      error: this.#hasFailed ? error : '',
    };
    this.#hasFailed = error !== '';
    this.#isRunning = false;
  }

  async #checkNetwork(): Promise<string[]> {
    const examinations = this.#host.examinations();
    const isUrgent = this.#networkFaults.length > 0 || examinations !== this.#examinations;
    const pauseMs = this.#hasSymptom
      ? backoffMs({ firstMs: periodMs, maxMs: quietPeriodMs }, this.#symptomRuns)
      : quietPeriodMs;
    if (!isUrgent && Math.abs(this.#clock.now() - this.#examinedAtMs) < pauseMs) return [];
    this.#networkFaults = (await this.#host.networkFaults()).slice(0, faultsMax);
    this.#symptomRuns = this.#hasSymptom ? this.#symptomRuns + 1 : 0;
    this.#examinedAtMs = this.#clock.now();
    this.#examinations = examinations;
    this.#hasSymptom = false;
    this.#listening.clear();
    return this.#networkFaults;
  }

  #checkTables(): CrowdedTable[] {
    const tables = this.#host.kernelTables();
    const before = this.#overflows;
    this.#overflows = new Map(tables.map(({ name, overflows }) => [name, overflows]));
    return tables.filter(isCrowded).map((table) => {
      const { name, entries, limit, sysctl, overflows } = table;
      return { name, entries, limit, sysctl, isFull: isFull(table) || overflows > (before.get(name) ?? overflows) };
    });
  }

  /** Finds the containers without a listener on some published port. Of each service, it returns one, with a fault if any has one. */
  async #checkPorts(): Promise<ClosedPorts[]> {
    const [publishers, history] = [this.#host.publishers(), this.#host.listenerHistory];
    history.retain(new Set(publishers.map(({ containerId }) => containerId)));
    const found = new Map<string, ClosedPorts>();
    const faulty = new Set<string>();
    for (const { service, containerId, ports, listeners: read } of publishers) {
      if (this.#listening.has(containerId) || faulty.has(service)) continue;
      const listeners = read();
      const open = openPortsOf(listeners);
      history.add(containerId, open, (steady) => listensOnAll(ports, steady));
      const lasting = history.lastingOf(containerId);
      if (!listensOnAll(ports, open)) {
        const loopbackPorts = listeners.filter(({ loopback }) => loopback).map(({ port }) => port);
        const lastingPorts = [...lasting];
        found.set(service, { service, containerId, openPorts: [...open], loopbackPorts, lastingPorts });
        if (closedPorts(ports, undefined, { listeners, lastingPorts }).length > 0) faulty.add(service);
      } else if (listensOnAll(ports, lasting)) this.#listening.add(containerId);
      // Yield after each container, because the kernel walks its whole socket table for each read.
      await setImmediate();
    }
    return [...found.values()];
  }

  /** Chooses the next reachable node in the order of IDs, so that each node is probed by one other. */
  #nextPeer({ paths }: Interval): string | undefined {
    const peers = paths.filter(({ state }) => state === 'up').map(({ peerNodeId }) => peerNodeId);
    peers.sort();
    return peers.find((id) => id > this.#host.nodeId()) ?? peers[0];
  }
}

export function auditedHost(
  network: HostNetwork,
  serviceOf: (containerId: string) => string,
  { clock, managers }: { readonly clock: Clock; readonly managers: () => readonly string[] },
): AuditedHost {
  const { model } = network;
  return {
    nodeId: () => model.nodeId,
    examinations: () => network.examinations,
    kernelTables: () => readKernelTables((path) => (existsSync(path) ? readFileSync(path, 'utf8') : '')),
    async networkFaults() {
      const observation = await network.observeKernel();
      const audited = await (await network.diagnostics()).audit('');
      const owners = new Map(model.nodes.map((node) => [node.network.vtepAddress, node.hostname]));
      const self = model.nodes.find(({ nodeId }) => nodeId === model.nodeId);
      const foreign = self === undefined ? [] : foreignAddresses(self.hostname, model.uplinks.addresses, owners);
      return [
        ...faultsOfObservation(observation),
        ...takenAddresses(observation),
        ...foreign.map(({ problem }) => problem),
        ...audited.map(({ text }) => text),
      ];
    },
    publishers() {
      const published = new Map(model.published.map(({ serviceId, ports }) => [serviceId, ports]));
      return [...model.sandboxes.values()].flatMap(({ request: { containerId, mode }, path, ports, serving = '' }) => {
        const ofMesh = (published.get(serving) ?? []).filter(({ protocol }) => protocol === 'TCP');
        const ofHost = ports.filter(({ protocol }) => protocol === 'tcp');
        const all = [...ofMesh, ...ofHost.map(({ containerPort }) => ({ targetPort: containerPort }))];
        const service = all.length === 0 || mode !== 'networks' ? '' : serviceOf(containerId);
        // A container that has stopped since this call has no namespace left to read.
        const listeners = (): Listener[] => (model.sandboxes.has(containerId) ? listenersIn(path) : []);
        return service === '' ? [] : [{ service, containerId, ports: all, listeners }];
      });
    },
    listenerHistory: network.listenerHistory,
    async probeProxy(nodeId) {
      const address = model.nodes.find((node) => node.nodeId === nodeId)?.network.vtepAddress;
      if (!address) return [];
      const targets = ingressPorts.map((port) => ({ address, port }));
      const results = await probeHalfOpen(clock, targets);
      return ingressPorts.filter((_, index) => results[index] !== 'answered');
    },
    publishedPorts: (peerId, closed) =>
      publishedTargets(model, peerId, new Map(closed.map(({ service, openPorts }) => [service, openPorts]))),
    answers: async (targets) => (await probeHalfOpen(clock, targets)).map((outcome) => outcome === 'answered'),
    examine: (paths, peerId) => examineHost({ model, managers: managers(), paths, peerId, clock }),
    dockerCopies: () => findDockerCopies(),
  };
}

/** Describes the addresses that were added inside a container, although another container on the same network has them. */
export function takenAddresses({ containers, networks }: Pick<Observation, 'containers' | 'networks'>): string[] {
  return containers.flatMap(({ id, name, devices, unassignedAddresses = [] }) =>
    unassignedAddresses.flatMap((cidr) => {
      const address = withoutPrefixLength(cidr);
      const networkId = devices.find(({ addresses }) => addresses.includes(cidr))?.networkId;
      const others = containers.flatMap((other) => (other.id === id ? [] : other.devices));
      const local = others.flatMap((device) => (device.networkId === networkId ? device.addresses : []));
      const remote = networks.find((network) => network.id === networkId)?.remote ?? [];
      const isTaken = local.map(withoutPrefixLength).includes(address) || remote.some((one) => one.address === address);
      return isTaken
        ? [`duplicate address ${address}: another container has it, and it was also added inside ${name}`]
        : [];
    }),
  );
}
