import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { SerialQueue, sleep, type Clock, type Log } from '../../../proto/base/index.ts';
import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import type { ProxyStatus } from '../../../proto/gen/tallship/v1/ProxyStatus.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { serviceIdOfBackend } from '../../../proto/model/routes/ingress-nodes.ts';
import { createPlaceholderCertificate } from '../../../proto/rpc/tls/certificates.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import { digestOf, pollUntil, replaceFileSync, signalProcess } from '../../host/index.ts';
import { AgentSocket } from './absent-agent.ts';
import { peerServers } from './balancer-check.ts';
import { certificateFile, proxyFiles, type ProxyFiles } from './files.ts';
import { checkConfig, Master, runsReplacedCode } from './master.ts';
import { planCommands, serviceOf, targetOf, type ProxyConfig } from './plan.ts';
import { render, type RenderedConfig } from './render.ts';
import { isProtected } from './route-options.ts';
import { busySlots, describeWorker, listWorkers, readWorker, reload, runCommands } from './runtime-api.ts';
import { usableConfig, type UsableConfig } from './usable-config.ts';

export interface ProxyOptions {
  /** The directory for HAProxy's files. It holds private keys and Unix sockets, so it should be on a tmpfs and have a short path. */
  readonly runDirectory: string;
  /** The network namespace from which tasks are reached. */
  readonly namespacePath: string;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when the proxy's status changes. If HAProxy has died, the next `apply` starts it. */
  readonly onChange: () => void;
  /** Called and awaited before HAProxy reloads, and after it has started, reloaded or been adopted. */
  readonly onWorker?: () => Promise<void>;
}

const workerStart = { periodMs: 20, hungMs: 9000, timeoutMs: 60_000 };
/**
 * How long to wait for the open requests to removed servers to finish. The timeout is shorter than the time that the leader waits for this
 * node to report that they have.
 */
const drain = { periodMs: 50, timeoutMs: 10_000 };
/** How long to wait for open requests when the host shuts down. `handshakeMs` lets a connection that was just accepted send its request. */
const closing = { periodMs: 50, timeoutMs: 30_000, handshakeMs: 500 };
export const oldWorkersMax = 32;

/**
 * Supervises this node's HAProxy. It stores no state of its own: each `apply` compares the desired configuration with what the HAProxy
 * worker reports.
 */
export class Proxy {
  readonly #options: ProxyOptions;
  readonly #files: ProxyFiles;
  readonly #agentSocket: AgentSocket;
  readonly #queue = new SerialQueue();
  #master: Master | undefined;
  #announcedWorker: number | undefined;
  /** The servers that get requests, each as `<service ID> <address>:<port>`. */
  #targets = new Set<string>();
  /** The errors of the certificates that HAProxy cannot load, by the digest of the certificate and key. */
  readonly #badCertificates = new Map<string, string>();
  #status: ProxyStatus = { serving: false, error: '', refused: {} };
  #isStopped = false;
  #phase: 'open' | 'withdrawn' | 'closed' = 'open';

  constructor(options: ProxyOptions) {
    this.#options = options;
    this.#files = proxyFiles(options.runDirectory);
    this.#agentSocket = new AgentSocket(this.#files);
  }

  status(): ProxyStatus {
    return this.#status;
  }

  /**
   * Resolves when new requests follow `config`. After a failure, a running HAProxy keeps its earlier configuration, but stops serving the
   * services that have a password or an address list.
   */
  apply(config: ProxyConfig): Promise<void> {
    return this.#queue.run(async () => {
      if (this.#phase === 'closed') return;
      try {
        const { refused } = await this.#converge(config);
        this.#report({ serving: this.#master?.hasEnded === false, error: '', refused });
      } catch (error) {
        await this.#closeProtected(config).catch((err: unknown) =>
          this.#options.log.warn({ err }, 'cannot close the protected routes'),
        );
        this.#report({ ...this.#status, serving: this.#master?.hasEnded === false, error: toAppError(error).message });
        throw error;
      }
    });
  }

  /** Resolves when no worker has a request in flight to a removed server, or after 10 s. */
  async drained(signal?: AbortSignal, timing = drain): Promise<void> {
    await pollUntil(this.#options.clock, timing, async () => {
      signal?.throwIfAborted();
      // Treat an error as not yet drained, because HAProxy's master does not answer during a reload.
      return this.#master?.hasEnded !== false || (await this.#isDrained().catch(() => false));
    });
  }

  /** Stops supervising HAProxy, and leaves it running. Unless another agent adopts it soon, it avoids this node's tasks. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#queue.settled();
    this.#agentSocket.close();
  }

  /** Takes the proxy out of its load balancers: from the next `apply` on, the health check fails and no connection is kept alive. */
  withdraw(): void {
    if (this.#phase === 'open') this.#phase = 'withdrawn';
  }

  /** Refuses new connections, and ends HAProxy for good once its requests have finished. */
  close(): Promise<void> {
    return this.#queue.run(async () => {
      this.#phase = 'closed';
      const running = await this.#runningWorker();
      if (running === undefined) return;
      // Reload first, because only a worker that is being replaced tells its HTTP/2 clients to reconnect. Skip the reload after an error,
      // when the files may not load.
      if (this.#status.error === '')
        await this.#startWorker(running.pid).catch((err: unknown) => this.#options.log.warn({ err }, 'cannot reload'));
      this.#master?.stopListening();
      await sleep(this.#options.clock, closing.handshakeMs);
      this.#targets = new Set();
      await this.drained(undefined, closing);
      await this.#options.onWorker?.();
      await this.#terminate();
      this.#report({ serving: false, error: 'the host is shutting down', refused: {} });
    });
  }

  /** Ends HAProxy once its requests have finished, and deletes its files. */
  remove(): Promise<void> {
    return this.#queue.run(async () => {
      this.#master ??= Master.find(this.#files);
      this.#targets = new Set();
      await this.drained();
      await this.#terminate();
      this.#agentSocket.close();
      rmSync(this.#options.runDirectory, { recursive: true, force: true });
      this.#report({ serving: false, error: '', refused: {} });
    });
  }

  async #converge(wanted: ProxyConfig): Promise<UsableConfig> {
    mkdirSync(this.#options.runDirectory, { recursive: true, mode: 0o700 });
    await this.#agentSocket.ensure();
    const running = await this.#runningWorker();
    for (;;) {
      const usable = this.#usable(wanted);
      const servers = [...usable.config.servers, ...peerServers(wanted.node?.peerAddresses ?? [])];
      const config = { ...usable.config, servers, node: wanted.node, isWithdrawn: this.#phase !== 'open' };
      const fingerprint = fingerprintOf(config, this.#files);
      const isCurrent = running?.fingerprint === fingerprint && !runsReplacedCode(running.pid);
      const commands = isCurrent ? planCommands(config, await readWorker(this.#files), this.#files) : undefined;
      if (commands !== undefined) await runCommands(this.#files, commands);
      else if (await this.#writeAndCheck(config, fingerprint)) await this.#startWorker(running?.pid);
      else continue;
      this.#targets = new Set(config.servers.map((server) => `${server.serviceId} ${targetOf(server)}`));
      await this.#reviewWorkers();
      return usable;
    }
  }

  /**
   * After a failed update, disables the servers of services that have a password or an address list, because the running configuration may
   * lack that protection or have an old password.
   */
  async #closeProtected({ services }: IngressConfig): Promise<void> {
    const ids = new Set(services.filter(isProtected).map(({ id }) => serviceIdOfBackend(id)));
    if (ids.size === 0 || this.#master?.hasEnded !== false) return;
    const { slots } = await readWorker(this.#files);
    const open = slots.filter(({ name, isEnabled }) => isEnabled && ids.has(serviceIdOfBackend(serviceOf(name))));
    await runCommands(
      this.#files,
      open.map(({ name }) => `set server ${name} state maint`),
    );
  }

  /** Adopts a running HAProxy and returns its worker. An HAProxy that is in the wrong namespace or has no usable worker is terminated. */
  async #runningWorker(): Promise<{ pid: number; fingerprint: string } | undefined> {
    if (this.#master?.hasEnded !== false) this.#watch(Master.find(this.#files));
    const master = this.#master;
    if (master === undefined) return undefined;
    const worker = master.runsIn(this.#options.namespacePath) ? await this.#awaitWorker(master, undefined) : undefined;
    if (worker === undefined) await this.#terminate();
    master.takeAlerts();
    return worker;
  }

  #usable(wanted: IngressConfig): UsableConfig {
    const { config, refused } = usableConfig(wanted);
    const certificates = config.certificates.filter(({ id, chain, key }) => {
      const objection = this.#badCertificates.size === 0 ? undefined : this.#badCertificates.get(digestOf(chain + key));
      if (objection !== undefined) refused[id] = objection;
      return objection === undefined;
    });
    return { config: { ...config, certificates }, refused };
  }

  /**
   * Writes and checks the configuration files, which a running worker does not read. Returns false if HAProxy rejects a certificate, which
   * is then marked as bad.
   */
  async #writeAndCheck(config: RenderedConfig, fingerprint: string): Promise<boolean> {
    const files = this.#files;
    for (const directory of [files.certificates, files.pages]) {
      rmSync(directory, { recursive: true, force: true });
      mkdirSync(directory, { mode: 0o700 });
    }
    if (!existsSync(files.placeholder)) {
      const { certificate, key } = await createPlaceholderCertificate(this.#options.clock.now());
      replaceFileSync(files.placeholder, `${certificate}\n${key}`);
    }
    for (const [path, content] of render(config, files, fingerprint)) writeFileSync(path, content, { mode: 0o600 });
    const objection = await checkConfig(files);
    if (objection === undefined) return true;
    const bad = config.certificates.find((_, index) => objection.includes(certificateFile(files, index)));
    if (bad === undefined) throw new AppError('internal', `HAProxy rejects its configuration: ${objection}`);
    this.#badCertificates.set(
      digestOf(bad.chain + bad.key),
      `HAProxy cannot load it: ${certificateObjection(objection)}`,
    );
    return false;
  }

  async #startWorker(previous: number | undefined): Promise<void> {
    if (previous !== undefined) await this.#options.onWorker?.();
    const master = this.#master ?? (await Master.start(this.#files, this.#options.namespacePath));
    if (master === this.#master) await reload(this.#files, workerStart.timeoutMs);
    else this.#watch(master);
    const worker = await this.#awaitWorker(master, previous);
    // Take the alerts even after a successful start, so that they are not mistaken for the cause of a later exit.
    const alerts = master.takeAlerts();
    if (worker !== undefined) return;
    const action = previous === undefined ? 'start' : 'reload';
    throw new AppError('unavailable', `HAProxy did not ${action}: ${alerts || 'it gave no reason'}`);
  }

  /** The current worker, once it has replaced `previous`; undefined if the reload has failed, or HAProxy exits or takes too long. */
  async #awaitWorker(
    master: Master,
    previous: number | undefined,
  ): Promise<{ pid: number; fingerprint: string } | undefined> {
    const read = async (): Promise<{ pid: number; fingerprint: string } | 'notReplaced' | undefined> => {
      const { current: pid } = await listWorkers(this.#files);
      if (previous !== undefined && (pid ?? previous) === previous) return 'notReplaced';
      if (pid === undefined) return undefined;
      if (previous !== undefined && (await describeWorker(this.#files, previous)).accepts) return undefined;
      const { fingerprint, accepts } = await describeWorker(this.#files, pid);
      return accepts ? { pid, fingerprint } : undefined;
    };
    const { clock } = this.#options;
    const startMs = clock.now();
    while (!master.hasEnded && clock.now() < startMs + workerStart.timeoutMs) {
      const worker = await read().catch(() => undefined);
      if (worker === 'notReplaced') return undefined;
      if (worker !== undefined) return worker;
      // Report a proxy that hangs without waiting for its restart, because the kernel still accepts its connections.
      if (previous === undefined && this.#status.serving && clock.now() >= startMs + workerStart.hungMs)
        this.#report({ ...this.#status, error: 'HAProxy does not answer, and is restarted if that lasts a minute' });
      await sleep(clock, workerStart.periodMs);
    }
    return undefined;
  }

  async #reviewWorkers(): Promise<void> {
    const { current, old } = await listWorkers(this.#files);
    for (const pid of old.slice(0, -oldWorkersMax)) signalProcess(pid, 'SIGTERM');
    if (current === this.#announcedWorker) return;
    await this.#options.onWorker?.();
    this.#announcedWorker = current;
  }

  async #isDrained(): Promise<boolean> {
    const { current, old } = await listWorkers(this.#files);
    for (const pid of current === undefined ? old : [current, ...old]) {
      const busy = await busySlots(this.#files, pid);
      if (busy.some(({ name, target }) => !this.#targets.has(`${serviceOf(name)} ${target}`))) return false;
    }
    return true;
  }

  #watch(master: Master | undefined): void {
    this.#master = master;
    void master?.ended.then(() => {
      // Report only the unexpected exit of a serving HAProxy. `apply` reports a failed start.
      if (this.#master !== master || this.#isStopped || !this.#status.serving) return;
      const error = `HAProxy exited: ${master.takeAlerts() || 'it gave no reason'}`;
      this.#options.log.warn(error);
      this.#report({ ...this.#status, serving: false, error });
    });
  }

  async #terminate(): Promise<void> {
    const master = this.#master;
    this.#master = undefined;
    await master?.terminate(this.#options.clock);
  }

  #report(status: ProxyStatus): void {
    if (isEqual(status, this.#status)) return;
    this.#status = status;
    if (!this.#isStopped) this.#options.onChange();
  }
}

/** A digest of everything in the rendered files that needs a reload to change, including rules that an upgrade of the agent has changed. */
function fingerprintOf(config: RenderedConfig, files: ProxyFiles): string {
  return digestOf(JSON.stringify([...render({ ...config, servers: [], challenges: [], node: undefined }, files, '')]));
}

/** Extracts the first error from HAProxy's alerts, without the paths and line numbers. */
function certificateObjection(alerts: string): string {
  const [first = ''] = alerts.split('; ');
  return first
    .replace(/^.* : /, '')
    .replaceAll(/ ?'\/[^']*'/g, '')
    .trim();
}
