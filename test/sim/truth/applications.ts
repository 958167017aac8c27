/** What the stack's programs do in their containers. It reads only the hosts, never the store or the health checks. */
import type { Container } from '../../../agent/runtime/index.ts';
import type { LogRecord } from '../../../proto/gen/tallship/v1/LogRecord.ts';
import type { Task } from '../../../proto/model/index.ts';
import { logLines, stack, type Fault, type FaultKind, type ServiceName } from '../../truth/plan.ts';
import type { SimulatedHost } from '../agent/host.ts';
import type { SimulatedCluster } from '../control-plane/cluster.ts';

/** A running container. */
export interface Instance {
  readonly service: ServiceName;
  readonly host: SimulatedHost;
  readonly container: Container;
  readonly task: Task;
  readonly address: string;
  readonly startedAtMs: number;
  /** A fault of this container alone, which its replacement does not have. */
  defect: 'fails' | 'hangs' | undefined;
}

export type Request = 'page' | 'missing page' | 'write';
/** Undefined if the program never answers. */
export type Response = { readonly status: number; readonly durationMs: number } | undefined;

export interface Connection {
  readonly from: Instance;
  readonly to: Instance | undefined;
  readonly outcome: 'answered' | 'refused' | 'unanswered';
}

export const images = { good: 'web:1', next: 'web:2', crashing: 'web:crashing', failing: 'web:failing' } as const;
export const memoryLimitBytes = 64 * 2 ** 20;
const logLinesMax = 200;

export type ApplicationHosts = Pick<SimulatedCluster, 'world' | 'clock' | 'agents' | 'fate'>;

export class Applications {
  /** The faults that are in effect. */
  readonly faults = new Map<FaultKind, Fault>();
  /** The share of requests that the image `images.failing` fails. */
  releaseShare = 0;
  /** The connections from `web` to `db`, which the agents take for their reports. */
  connections: Connection[] = [];
  acknowledgedRows = 0;
  /** Whether `web` and `report` exit when they cannot reach the database. Otherwise only the writes of `web` fail. */
  exitsWithoutDatabase = false;
  /** Whether a run of the job has completed since one began to hang. */
  hasJobResumed = false;
  /** The hosts that lose a share of the packets from other hosts. */
  readonly lossyHosts = new Set<SimulatedHost>();
  readonly #sim: ApplicationHosts;
  readonly #instances = new Map<string, Instance>();
  readonly #rows = new Map<string, number>();
  readonly #logs = new Map<string, LogRecord[]>();
  /** How long a crashing program runs. The longest time is too long for a crash loop. */
  lifetimeMs: number;
  #hasJobHung = false;

  constructor(sim: ApplicationHosts) {
    this.#sim = sim;
    this.lifetimeMs = sim.world.pick([1000, 1000, 6000, 40_000]) ?? 0;
    sim.fate = (task) => {
      if (task.status.state === 'STARTING') this.#add(task);
      return 'RUNNING';
    };
  }

  running(service?: ServiceName): Instance[] {
    for (const [id, { host, container }] of this.#instances)
      if (host.containers.find(container.id)?.status !== 'running') this.#instances.delete(id);
    return [...this.#instances.values()].filter((one) => one.service === (service ?? one.service));
  }

  /** The running container that has an address. */
  at(address: string): Instance | undefined {
    for (const one of this.#instances.values())
      if (one.address === address && one.host.containers.find(one.container.id)?.status === 'running') return one;
    return undefined;
  }

  /** The last `tail` lines of each task that `ids` names by itself or by its service, oldest first. */
  logsOf(ids: readonly string[], tail = logLinesMax): LogRecord[] {
    const all = [...this.#logs.values()].flatMap((lines) => lines.slice(-tail));
    return all
      .filter(({ serviceId, taskId }) => ids.includes(serviceId) || ids.includes(taskId))
      .toSorted((a, b) => a.atMs - b.atMs);
  }

  /** Whether packets pass between two hosts. */
  reaches(from: SimulatedHost, to: SimulatedHost): boolean {
    return from === to || (this.isOnline(from) && this.isOnline(to) && !this.#isBroken(from, to));
  }

  isLossy(from: SimulatedHost, to: SimulatedHost): boolean {
    return from !== to && (this.lossyHosts.has(from) || this.lossyHosts.has(to));
  }

  isOnline(host: SimulatedHost): boolean {
    return host.isOn && this.faults.get('host-cut-off')?.host !== hostOf(host);
  }

  isDiskFull(host: SimulatedHost): boolean {
    return this.faults.get('disk-full')?.host === hostOf(host);
  }

  /** Whether unused images fill the host's disk. Otherwise a file that is not Tallship's does. */
  hasUnusedImages(host: SimulatedHost): boolean {
    return this.isDiskFull(host) && (this.faults.get('disk-full')?.share ?? 0) > 0.3;
  }

  /** Lets the programs crash, finish or fail their health checks. */
  step(): void {
    for (const instance of this.running()) {
      const ageMs = this.#sim.clock.now() - instance.startedAtMs;
      const isClient = this.exitsWithoutDatabase && (instance.service === 'web' || instance.service === 'report');
      if (isClient && this.#connect(instance).outcome !== 'answered') {
        this.#exit(instance, 1, logLines.noDatabase);
        continue;
      }
      if (instance.service === 'web') this.#stepWeb(instance, ageMs);
      if (instance.service === 'report') this.#stepJob(instance, ageMs);
      if (instance.service === 'db' && this.faults.has('database-down')) this.#exit(instance, 1, logLines.crash);
    }
  }

  respond(instance: Instance, request: Request): Response {
    const { world } = this.#sim;
    const strikes = (kind: FaultKind): boolean => world.chance(this.faults.get(kind)?.share ?? 0);
    const answer = (status: number, durationMs = world.between(5, 60)): Response => ({ status, durationMs });
    if (instance.service === 'auth') return answer(request === 'page' ? 401 : 404);
    if (instance.defect === 'hangs') return undefined;
    if (request === 'missing page') return answer(404);
    const isBadRelease = instance.task.spec.container.image === images.failing && world.chance(this.releaseShare);
    const isBroken = instance.defect === 'fails' || this.faults.has('all-replicas-fail');
    if (isBroken || isBadRelease || strikes('some-requests-fail')) {
      this.#log(instance, logLines.error);
      return answer(500);
    }
    const error = request === 'write' ? this.#store(instance) : undefined;
    if (error !== undefined) {
      this.#log(instance, `${logLines.noDatabase}: ${error}`);
      return answer(500);
    }
    if (!strikes('slow')) return answer(200);
    this.#log(instance, logLines.slow);
    return answer(200, 3000);
  }

  /** The rows in the volume of the running database. */
  storedRows(): number {
    const [database] = this.running('db');
    return database === undefined ? 0 : (this.#rows.get(this.#dataIdOf(database)) ?? 0);
  }

  /** Names the data in a database's volume by a file in it, so that a new or emptied volume has no rows. */
  #dataIdOf({ host, container }: Instance): string {
    const { disk } = host.machine;
    const file = `${container.mounts[0]?.source}/id`;
    const known = disk.read(file);
    if (known !== undefined) return known;
    disk.put(file, container.id);
    disk.syncNames();
    return container.id;
  }

  #isBroken(from: SimulatedHost, to: SimulatedHost): boolean {
    const link = this.faults.get('link-broken');
    return link !== undefined && [from, to].every((end) => hostOf(end) === link.host || hostOf(end) === link.peer);
  }

  #connect(from: Instance): Connection {
    const [to] = this.running('db');
    const outcome = to === undefined ? 'refused' : this.reaches(from.host, to.host) ? 'answered' : 'unanswered';
    this.connections.push({ from, to, outcome });
    return { from, to, outcome };
  }

  /** Returns the error that the client of the database gets, if any. */
  #store(from: Instance): string | undefined {
    const { to, outcome } = this.#connect(from);
    if (to === undefined || outcome !== 'answered') return `connection ${outcome}`;
    if (this.faults.has('database-read-only') || this.isDiskFull(to.host)) {
      const error = this.isDiskFull(to.host) ? 'error: no space left on device' : logLines.readOnly;
      this.#log(to, error);
      return error;
    }
    const dataId = this.#dataIdOf(to);
    this.#rows.set(dataId, (this.#rows.get(dataId) ?? 0) + 1);
    this.acknowledgedRows += 1;
    return undefined;
  }

  #stepWeb(instance: Instance, ageMs: number): void {
    const { host, container, task } = instance;
    host.containers.unhealthy[this.faults.has('unhealthy') ? 'add' : 'delete'](container.id);
    if (this.faults.has('unhealthy')) this.#log(instance, logLines.unhealthy);
    if (task.spec.container.image === images.crashing) return this.#exit(instance, 1, logLines.crash);
    if (ageMs < this.lifetimeMs) return;
    if (this.faults.has('crash-loop')) return this.#exit(instance, 1, logLines.crash);
    if (!this.faults.has('out-of-memory') || task.spec.limits.memoryBytes >= 1.5 * memoryLimitBytes) return;
    host.containers.change(container.id, 'oom', { oomKilled: true });
    host.containers.exit(container.id, 137);
  }

  #stepJob(instance: Instance, ageMs: number): void {
    if (this.faults.has('job-hangs') && !this.#hasJobHung) {
      this.#hasJobHung = true;
      instance.defect = 'hangs';
      this.#log(instance, logLines.jobHangs);
    }
    if (ageMs < 3000 || instance.defect === 'hangs') return;
    if (this.faults.has('job-fails')) return this.#exit(instance, 1, logLines.job);
    this.hasJobResumed = this.#hasJobHung;
    this.#exit(instance, 0, 'the report is done');
  }

  #exit(instance: Instance, code: number, line: string): void {
    this.#log(instance, line);
    instance.host.containers.exit(instance.container.id, code);
  }

  #add(task: Task): void {
    const host = this.#sim.agents.find(({ nodeId }) => nodeId === task.nodeId);
    const container = host?.containers.list().find(({ config }) => config.taskId === task.id);
    if (host === undefined || container === undefined) return;
    const [address = ''] = (container.config.network?.attachments?.[0]?.ipv4 ?? '').split('/');
    const service = task.serviceName.slice(stack.length + 1) as ServiceName;
    const startedAtMs = this.#sim.clock.now();
    this.#instances.set(task.id, { service, host, container, task, address, startedAtMs, defect: undefined });
  }

  #log({ task: { id: taskId, serviceId, nodeId, slot } }: Instance, text: string): void {
    const atMs = Math.floor(this.#sim.clock.now());
    const line = Buffer.from(text);
    const lines = this.#logs.get(taskId) ?? [];
    lines.push({ nodeId, serviceId, taskId, slot, atMs, stream: 1, line, position: '', gap: false });
    this.#logs.set(taskId, lines.length > 2 * logLinesMax ? lines.slice(-logLinesMax) : lines);
  }
}

function hostOf({ nodeId }: SimulatedHost): string {
  return `h${nodeId.at(-1)}`;
}
