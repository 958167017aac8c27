import { readFile, rm, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { sleep, type Clock, type Log } from '../../proto/base/index.ts';
import type { NodeStats } from '../../proto/gen/tallship/v1/NodeStats.ts';
import type { PathHealth } from '../../proto/model/network/path-health.ts';
import type { RequestStats } from '../../proto/model/routes/request-stats.ts';
import {
  flushedPeriodMsMin,
  reportPeriodMs,
  reportSubject,
  resendSubject,
  type PathSample,
  type ReportKind,
} from '../../proto/model/health/telemetry.ts';
import { decode } from '../../proto/rpc/index.ts';
import type { LookupCounter } from '../dns/index.ts';
import type { HostNetwork } from '../network/index.ts';
import type { Container, Runtime } from '../runtime/index.ts';
import type { Bus } from '../session/index.ts';
import { FlowCollector, removeFlowTables } from './flow-collector.ts';
import { auditedHost, HostAuditor } from './host-auditor.ts';
import { ReportPublisher } from './report-publisher.ts';
import { serviceNameOf, StatsSampler } from './stats-sampler.ts';

export interface TelemetryOptions {
  /** The agent's `flows` setting. */
  readonly flows: boolean;
  readonly lookups: LookupCounter;
  readonly network: HostNetwork;
  readonly runtime: Runtime;
  readonly runDirectory: string;
  /** The requests that this node's proxy has completed since the last call. */
  readonly takeRequests?: () => Promise<RequestStats[]> | undefined;
  /** The node's statistics besides CPU and memory. */
  readonly otherStats?: () => Partial<NodeStats>;
  /** The managers' addresses, as `HOST:PORT`. */
  readonly managers?: () => readonly string[];
  readonly clock: Clock;
  readonly log: Log;
}

type Publishers = Readonly<Record<ReportKind, ReportPublisher>>;

const backlogBytesMax: Readonly<Record<ReportKind, number>> = { flow: 2 * 1024 * 1024, stat: 256 * 1024 };
/**
 * The interval between reports grows by one `reportPeriodMs` for every this many nodes in the cluster, because every manager processes
 * every report.
 */
const nodesPerStep = 200;
const stepsMax = 3;

/** The service whose task a container belongs to. The container of a `pre_start` hook lacks the labels that its task's own container has. */
function serviceOfContainer(containers: readonly Container[], containerId: string): string {
  const taskId = containers.find(({ id }) => id === containerId)?.config.taskId;
  return serviceNameOf(containers.find((one) => one.config.taskId === taskId && serviceNameOf(one) !== ''));
}

/** Publishes this node's flows, path health and resource usage. */
export class NodeTelemetry {
  /** The total number of dropped records in all flow reports so far. */
  droppedRecords = 0;
  readonly #nodeId: string;
  readonly #bus: Bus;
  readonly #options: TelemetryOptions;
  readonly #collector: FlowCollector | undefined;
  readonly #sampler: StatsSampler;
  readonly #auditor: HostAuditor;
  readonly #stopping = new AbortController();
  /** Aborted when the leader asks for the present interval's report. */
  #flush = new AbortController();
  #running: Promise<Publishers> | undefined;

  constructor(nodeId: string, bus: Bus, options: TelemetryOptions) {
    const { flows, network, runtime, clock, log, managers = () => [] } = options;
    const serviceOf = (containerId: string): string => serviceOfContainer(runtime.list(), containerId);
    this.#nodeId = nodeId;
    this.#bus = bus;
    this.#options = options;
    const takeDenials: HostNetwork['takeDenials'] = () => network.takeDenials();
    this.#collector = flows
      ? new FlowCollector({
          view: network.model,
          serviceOf,
          takeDenials,
          listenerHistory: network.listenerHistory,
          clock,
          log,
        })
      : undefined;
    this.#sampler = new StatsSampler(runtime);
    this.#auditor = new HostAuditor(auditedHost(network, serviceOf, { clock, managers }), clock);
  }

  start(): void {
    this.#options.network.onSandboxChange = this.#collector?.sync.bind(this.#collector);
    this.#options.lookups.onFailure = this.#collector?.noteFailedLookup.bind(this.#collector);
    this.#running = this.#run();
  }

  /** Stops publishing and saves the backlog, so that a node that is cut off loses no report when it restarts. */
  async stop(): Promise<void> {
    for (const [kind, { backlog }] of Object.entries((await this.#end()) ?? {})) {
      await writeFile(this.#backlogFile(kind), JSON.stringify(backlog), { mode: 0o600 }).catch((error: unknown) =>
        this.#options.log.warn({ err: error }, 'failed to save the telemetry backlog'),
      );
    }
  }

  async leave(): Promise<void> {
    await this.#end();
    await removeFlowTables(this.#options.network.model);
  }

  async #end(): Promise<Publishers | undefined> {
    this.#stopping.abort();
    const publishers = await this.#running;
    this.#options.network.onSandboxChange = this.#options.lookups.onFailure = undefined;
    await this.#collector?.close();
    return publishers;
  }

  async #run(): Promise<Publishers> {
    const { network, clock } = this.#options;
    const { model } = network;
    const { signal } = this.#stopping;
    const warn = (error: unknown): void => this.#options.log.warn({ err: error }, 'failed to publish telemetry');
    const publishers = { flow: await this.#openPublisher('flow'), stat: await this.#openPublisher('stat') };
    this.#bus.subscribe(resendSubject(this.#nodeId), (data) => {
      Promise.try(() => {
        const request = decode('ResendRequest', data);
        if (request.flush === true) this.#flush.abort();
        else for (const publisher of Object.values(publishers)) publisher.resend(request);
      }).catch(warn);
    });
    if (this.#collector === undefined) await removeFlowTables(model);
    else for (const containerId of Array.from(model.sandboxes.keys())) await this.#collector.sync(containerId);
    this.#sampler.sample();
    for (let startMs = clock.now(); !signal.aborted;) {
      const steps = Math.min(stepsMax, 1 + Math.floor(model.nodes.length / nodesPerStep));
      await this.#endOfInterval(steps);
      const endMs = clock.now();
      await this.#report(publishers, Math.min(startMs, endMs), endMs).catch(warn);
      startMs = endMs;
    }
    return publishers;
  }

  async #endOfInterval(steps: number): Promise<void> {
    const [{ clock }, { signal }] = [this.#options, this.#stopping];
    const flushing = this.#flush;
    const flush = (): void => flushing.abort();
    signal.addEventListener('abort', flush);
    await Promise.allSettled([
      sleep(clock, steps * flushedPeriodMsMin, signal),
      sleep(clock, steps * reportPeriodMs, flushing.signal),
    ]);
    signal.removeEventListener('abort', flush);
    this.#flush = new AbortController();
  }

  async #report({ flow, stat }: Publishers, startMs: number, endMs: number): Promise<void> {
    const header = { nodeId: this.#nodeId, hostname: hostname(), startMs, endMs };
    const proxied = await this.#options.takeRequests?.();
    const requests = proxied ?? [];
    const paths = pathSamples(this.#options.network.pathHealth());
    const unreachable = new Set(paths.filter(({ state }) => state === 'down').map(({ peerNodeId }) => peerNodeId));
    const flows = (await this.#collector?.collect(unreachable)) ?? {
      flowWarning: 'flows are turned off in agent.yaml',
    };
    const interval = { ...flows, paths, runsProxy: proxied !== undefined };
    const audit = this.#stopping.signal.aborted ? undefined : this.#auditor.next(interval);
    const { lookups, runtime } = this.#options;
    const silentDnsServers = lookups.upstreams.next().map(({ addresses, containerIds }) => {
      const containers = runtime.list();
      const services = new Set(containerIds.map((id) => serviceOfContainer(containers, id)));
      return { addresses, services: [...services].filter((name) => name !== '') };
    });
    this.droppedRecords += flow.publish({ ...header, ...flows, paths, silentDnsServers, ...(audit && { audit }) });
    const { stats, containers } = this.#sampler.sample();
    stat.publish({ ...header, stats: { ...stats, ...this.#options.otherStats?.() }, containers, requests });
  }

  async #openPublisher(kind: ReportKind): Promise<ReportPublisher> {
    const takeSaved = async (file: string): Promise<unknown> => {
      const text = await readFile(file, 'utf8');
      // Delete the saved backlog once it is read, because loading it again after a crash would repeat sequence numbers.
      await rm(file);
      return JSON.parse(text);
    };
    return new ReportPublisher(
      {
        subject: reportSubject(kind, this.#nodeId),
        backlogBytesMax: backlogBytesMax[kind],
        publish: (subject, data) => this.#bus.publish(subject, data),
      },
      await takeSaved(this.#backlogFile(kind)).catch(() => undefined),
    );
  }

  #backlogFile(kind: string): string {
    return join(this.#options.runDirectory, `${kind}-reports.json`);
  }
}

function pathSamples(paths: readonly PathHealth[]): PathSample[] {
  return paths
    .filter(({ state }) => state !== 'unknown')
    .map(({ nodeId, state, blackHole, rttMs = 0, mtu = 0, ...health }) => ({
      ...health,
      peerNodeId: nodeId,
      state: state === 'up' && blackHole === 'unrepaired' ? 'mtu-blackhole' : state,
      rttMs,
      mtu,
    }));
}
