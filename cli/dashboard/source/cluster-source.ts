import { reportPeriodMs } from '../../../proto/model/health/telemetry.ts';
import type { NetworkOutage, NodeReport, ReportKind, TopologySnapshot } from '../../../proto/model/health/telemetry.ts';
import { asJudged } from '../../../proto/model/routes/route-verdict.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import { objectOfKind } from '../../client/object-of-kind.ts';
import { readUsage } from '../../client/usage.ts';
import { watchLive, type Live } from '../../client/watch-live.ts';
import type { Context } from '../../context.ts';
import { explainTelemetryError } from '../../legacy/managers.ts';
import { withMissingVerdicts } from '../../legacy/route-verdicts.ts';
import type { History, LogLine, Outage, ProblemList, Service, Snapshot } from '../api.ts';
import type { TracedPath, TraceRequest, Usage, UsageQuery } from '../api.ts';
import type { Query, Source, Tables } from '../routes.ts';
import type { Domain, FloatingIp, LogBatch, LogQuery, Resources, Timeline, Volumes } from '../tables-api.ts';
import { byName } from '../view/text.ts';
import { describeContainers } from './containers.ts';
import { describeDomain, describeFloatingIp } from './domains.ts';
import { Feeds } from './feeds.ts';
import { readLog, searchLog } from './log-search.ts';
import { describeObjects, type StoredObjects } from './objects.ts';
import { describeProblem } from './problems.ts';
import { resourcesOf } from './resources.ts';
import { recentLogs, recentReports } from './streams.ts';
import { describeTimeline } from './timeline.ts';
import { trace } from './trace.ts';
import { describeTraffic } from './traffic.ts';
import { deploysOf, requestsSpanMs, samplesOf, withRequests } from './usage.ts';
import { describeVolumes } from './volumes.ts';
import { confirmedOnly, freshReports } from './without-quorum.ts';

/** The options for calls to the manager. Calls are not retried here, because the page reports a failure at once and then asks again. */
const callOptions = { timeoutMs: 5000 };
/** A manager waits some seconds for a leader before it answers with the problems that it knows itself. */
const problemsOptions = { timeoutMs: 10_000 };
/** The timeline has a longer timeout, because a manager reads a whole day of history for the first request. */
const timelineOptions = { timeoutMs: 14_000 };
/** How far back the reports of each kind are read. For flows, the span covers three reports of a small cluster. */
const spansMs: Readonly<Record<ReportKind, number>> = { flow: 13_000, stat: requestsSpanMs };
/** The shortest range of a graph, which applies while the manager's history is shorter. */
const usageSpanMsMin = 300_000;
const pastLogSpanMs = 3_600_000;
const clockAgeMsMax = 300_000;
const watchedKinds = ['CLUSTER', 'NETWORK', 'SERVICE', 'TASK', 'ENDPOINT'] as const;
const noObjects: StoredObjects = { nodes: [], networks: [], services: [], tasks: [], endpoints: [] };

/** Answers the page's requests with data from the cluster of the current CLI context. */
export class ClusterSource implements Source, Tables {
  readonly #context: Context;
  readonly #control: Control;
  readonly #objects: Feeds<Live>;
  readonly #reports: Readonly<Record<ReportKind, Feeds<() => NodeReport[]>>>;
  readonly #logs: Feeds<LogLine[]>;
  /** Services by ID, needed because reports refer to services by name. The map keeps removed services that the page has shown. */
  readonly #services = new Map<string, Pick<Service, 'id' | 'name' | 'stack'>>();
  /**
   * The offset of the manager's clock from this computer's, and the start of the manager's history. Requests for history use the manager's
   * time.
   */
  #clock = { offsetMs: 0, oldestMs: 0, readAtMs: 0 };
  /** The objects that were read last, from the leader or from a manager's copy. */
  #lastObjects = noObjects;

  constructor(context: Context, control: Control) {
    this.#context = context;
    this.#control = control;
    const feeds = <T>(open: (signal: AbortSignal, key: string) => AsyncIterable<T>): Feeds<T> =>
      new Feeds((idle, key) => open(AbortSignal.any([idle, control.signal]), key));
    const reports = (kind: ReportKind): Feeds<() => NodeReport[]> =>
      feeds((signal) =>
        recentReports(control, kind, { endMs: this.#nowMs(), spanMs: spansMs[kind], follow: true }, signal),
      );
    this.#objects = feeds((signal) => watchLive(control, { kinds: [...watchedKinds] }, signal));
    this.#reports = { flow: reports('flow'), stat: reports('stat') };
    this.#logs = feeds((signal, id) => recentLogs(control, { serviceIds: [id], follow: true }, signal));
  }

  /**
   * Checks that a manager answers, even one without a quorum or without history. A `forbidden` error is thrown, because most pages need
   * access to the whole cluster.
   */
  async connect(): Promise<void> {
    await this.#managersCopy().catch((error: unknown) => {
      if (toAppError(error).code === 'forbidden') throw error;
      return this.#control.list('NODE');
    });
  }

  async snapshot(query: Query): Promise<Snapshot> {
    const { atMs } = query;
    const warnings: string[] = [];
    const [objects, flows, readStats] = await Promise.all([
      atMs === undefined ? this.#presentObjects(warnings) : this.#pastObjects(atMs, warnings),
      this.#readReports('flow', query).catch((error: unknown) => {
        warnings.push(`Traffic and link health are unavailable: ${toAppError(error).message}`);
        return () => [];
      }),
      // Both kinds of report come from the same history, so the warning about the flows explains this failure too.
      this.#readReports('stat', query).catch(() => () => []),
    ]);
    // Take the reports only now. Without a quorum the objects take many seconds, after which earlier reports would seem out of date.
    const stats = readStats();
    const shownMs = atMs ?? this.#nowMs();
    const described = describeObjects(objects, shownMs);
    for (const { id, name, stack } of described.services) this.#services.set(id, { id, name, stack });
    const { lacksQuorum } = objects;
    const { hosts, services, tasks } = lacksQuorum ? confirmedOnly(described, stats, shownMs) : described;
    const traffic = describeTraffic(flows(), objects, atMs);
    return {
      context: this.#context.isRemote ? (this.#context.target.name ?? '') : '',
      atMs: shownMs,
      hosts,
      networks: described.networks,
      services: withRequests(services, stats, shownMs),
      tasks,
      containers: describeContainers(objects.endpoints, hosts, stats, shownMs),
      ...traffic,
      warnings: warnings.length > 0 || lacksQuorum ? warnings : traffic.warnings,
      lacksQuorum,
    };
  }

  async problems(): Promise<ProblemList> {
    const list = await this.#control.service('Notifications').listProblems({}, problemsOptions).catch(ifTooOld);
    if (list === undefined)
      throw new AppError('unsupported', 'the managers are too old to list problems; upgrade them');
    return {
      problems: list.problems.map(describeProblem),
      risks: list.risks.map(describeProblem),
      acknowledged: list.acknowledged.map(describeProblem),
      unchecked: list.unchecked,
      gap: list.gap,
    };
  }

  async history(): Promise<History> {
    const { outages } = await this.#control.telemetry.listOutages({}, callOptions).catch(this.#explain);
    if (this.#clock.oldestMs === 0 || Date.now() - this.#clock.readAtMs > clockAgeMsMax) await this.#managersCopy();
    const nowMs = this.#nowMs();
    return { nowMs, oldestMs: this.#clock.oldestMs || nowMs, outages: outages.map(describeOutage).reverse() };
  }

  async usage({ kind, id, spanMs }: UsageQuery, { atMs, signal }: Query): Promise<Usage> {
    const service = kind === 'service' ? this.#services.get(id) : undefined;
    if (kind === 'service' && service === undefined) throw new AppError('notFound', `no such service: ${id}`);
    const untilMs = atMs ?? this.#nowMs();
    const sinceMs = Math.max(untilMs - spanMs, Math.min(this.#clock.oldestMs, untilMs - usageSpanMsMin));
    const subject = service ? 'USAGE_OF_SERVICES' : 'USAGE_OF_NODES';
    const [[series], timeline] = await Promise.all([
      readUsage(this.#control, { sinceMs, untilMs, subject, selected: [service?.name ?? id] }, signal),
      this.#control.telemetry.getTimeline({}, timelineOptions).catch(() => undefined),
    ]);
    const deploys = timeline && deploysOf(timeline.events, service);
    return {
      sinceMs,
      untilMs,
      stepMs: series?.stepMs ?? reportPeriodMs,
      samples: samplesOf(series),
      deploys: deploys?.filter((deploy) => sinceMs <= deploy.atMs && deploy.atMs <= untilMs),
    };
  }

  async logs(serviceId: string, { atMs, signal }: Query): Promise<LogLine[]> {
    if (atMs === undefined) return this.#logs.read(serviceId);
    const request = { serviceIds: [serviceId], sinceMs: atMs - pastLogSpanMs, untilMs: atMs };
    return (await Array.fromAsync(recentLogs(this.#control, request, signal))).flat();
  }

  trace(request: TraceRequest): Promise<TracedPath[]> {
    return trace(this.#context, request);
  }

  async resources(): Promise<Resources> {
    const [objects, reports] = await Promise.all([
      this.#presentObjects([]),
      this.#reports.stat.readOrReopen().catch(this.#explain),
    ]);
    const nowMs = this.#nowMs();
    return resourcesOf(objects, objects.lacksQuorum ? freshReports(reports(), nowMs) : reports(), nowMs);
  }

  async volumes(): Promise<Volumes> {
    const [list, backups, inventory] = await Promise.all([
      this.#control.api.listVolumes({}, callOptions).catch(ifTooOld),
      this.#control.service('Backups').getBackups({}, callOptions).catch(ifTooOld),
      this.#control.api.listData({}, callOptions).catch(ifTooOld),
    ]);
    if (list === undefined) throw new AppError('unsupported', 'the managers are too old to list volumes; upgrade them');
    return describeVolumes(list.copies, backups, this.#nowMs(), inventory?.data);
  }

  async domains(): Promise<Domain[]> {
    const ingress = await this.#control.service('Ingress').getIngress({}, callOptions).catch(ifTooOld);
    const routes = await withMissingVerdicts(ingress?.routes ?? [], async () => {
      // The page reads the list too, and says so if it cannot.
      const list = await this.#control
        .service('Notifications')
        .listProblems({}, callOptions)
        .catch(() => undefined);
      return list?.problems ?? [];
    });
    return routes.map(asJudged).map(describeDomain);
  }

  async floatingIps(): Promise<FloatingIp[]> {
    const list = await this.#control.service('FloatingIps').listFloatingIps({}, callOptions).catch(ifTooOld);
    return list?.addresses.map(describeFloatingIp) ?? [];
  }

  async timeline(): Promise<Timeline> {
    const timeline = await this.#control.telemetry.getTimeline({}, timelineOptions).catch(ifTooOld);
    if (timeline !== undefined) return describeTimeline(timeline);
    throw new AppError('unsupported', 'the managers are too old to have a timeline; upgrade them');
  }

  log(query: LogQuery, closed: AbortSignal): AsyncIterable<LogBatch> {
    const signal = AbortSignal.any([closed, this.#control.signal]);
    const records = readLog((next) => this.#control.api.logs(next, { signal }), query, signal);
    return searchLog(records, query, signal);
  }

  readonly #explain = (error: unknown): Promise<never> => explainTelemetryError(this.#control, error);

  #nowMs(): number {
    return Date.now() + this.#clock.offsetMs;
  }

  /**
   * The cluster's current objects. Nodes are listed on every call instead of watched, because the call tests the connection, and a watch
   * does not report the managers' reachability.
   */
  async #presentObjects(warnings: string[]): Promise<StoredObjects> {
    let hasLeader = false;
    try {
      const { objects } = await this.#control.api.list({ kind: 'NODE' }, callOptions);
      hasLeader = true;
      const live = await this.#objects.read();
      this.#lastObjects = {
        cluster: [...live.CLUSTER.values()][0],
        nodes: objects.map((stored) => objectOfKind('NODE', stored)),
        networks: [...live.NETWORK.values()],
        services: [...live.SERVICE.values()],
        tasks: [...live.TASK.values()],
        endpoints: [...live.ENDPOINT.values()],
      };
      return this.#lastObjects;
    } catch (error) {
      this.#control.reportFailure(error);
      if (hasLeader) warnings.push(`This page may be incomplete: ${toAppError(error).message}`);
      // A manager that reports having no leader has answered, so the connection is not lost. Its copy may still be unreadable for a moment,
      // because `reportFailure` drops the connection when it finds a manager with a leader.
      const hasAnswered = toAppError(error).reason === 'noLeader';
      const copy = await this.#managersCopy().catch(() => (hasAnswered ? this.#lastObjects : Promise.reject(error)));
      return { ...copy, isRecorded: true, lacksQuorum: !hasLeader };
    }
  }

  async #pastObjects(atMs: number, warnings: string[]): Promise<StoredObjects> {
    try {
      return { ...(await this.#control.telemetry.getTopology({ atMs }, callOptions)), isRecorded: true };
    } catch (error) {
      if (!(error instanceof AppError && error.code === 'notFound')) throw error;
      warnings.push(error.message);
      return noObjects;
    }
  }

  /** Reads the connected manager's own copy of the cluster state, which needs no quorum, and updates the clock offset. */
  async #managersCopy(): Promise<TopologySnapshot> {
    const topology = await this.#control.telemetry.getTopology({}, callOptions);
    this.#lastObjects = topology;
    this.#clock = { offsetMs: topology.atMs - Date.now(), oldestMs: topology.oldestMs, readAtMs: Date.now() };
    return topology;
  }

  async #readReports(kind: ReportKind, { atMs, signal }: Query): Promise<() => NodeReport[]> {
    if (atMs === undefined) return this.#reports[kind].readOrReopen().catch(this.#explain);
    const window = { endMs: atMs, spanMs: spansMs[kind], follow: false };
    const batches = await Array.fromAsync(recentReports(this.#control, kind, window, signal));
    return () => batches.flatMap((read) => read());
  }
}

/** Turns an `unsupported` error, from a manager that predates the feature, into undefined. Other errors are rethrown. */
function ifTooOld(error: unknown): undefined {
  if (toAppError(error).code !== 'unsupported') throw error;
  return undefined;
}

function describeOutage({ startMs, endMs, state, paths, impacts }: NetworkOutage): Outage {
  return {
    startMs,
    endMs: endMs || undefined,
    state,
    health: state === 'down' ? 'failed' : 'degraded',
    links: paths.map((path) => {
      const [a, b] = [
        { id: path.nodeId, name: path.hostname },
        { id: path.peerNodeId, name: path.peerHostname },
      ];
      return byName(a, b) <= 0 ? [a, b] : [b, a];
    }),
    affected: impacts.flatMap(({ source, destination }) => [source, destination]),
  };
}
