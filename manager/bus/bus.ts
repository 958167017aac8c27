import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { follow, type Clock, type Log, type Running } from '../../proto/base/index.ts';
import type { AppendLogsResponse } from '../../proto/gen/tallship/v1/AppendLogsResponse.ts';
import type { LogBatch } from '../../proto/gen/tallship/v1/LogBatch.ts';
import type { LogRecord } from '../../proto/gen/tallship/v1/LogRecord.ts';
import type { LogsRequest } from '../../proto/gen/tallship/v1/LogsRequest.ts';
import { trustAnchorsOf } from '../../proto/rpc/tls/trust-anchors.ts';
import type { Batch, Store } from '../store/index.ts';
import { awaitGreeting } from './greeting.ts';
import { History } from './history.ts';
import { LogWriter } from './log-writer.ts';
import { withDiskNotices } from './log-notices.ts';
import { readLogs } from './logs.ts';
import { hostOf, renderHistory, renderServer, type BusFiles, type BusPorts, type ServerPlan } from './server-config.ts';
import { ServerProcess } from './server-process.ts';
import { Telemetry } from './telemetry/telemetry.ts';

const defaultPorts: BusPorts = { client: 4222, route: 6222, leaf: 4223, history: 4224 };

/**
 * The minimum pause between NATS configuration reloads, per node in the cluster: 5 s at 1,000 nodes. A reload's cost grows with the number
 * of nodes, so nodes that join during the pause share one reload.
 */
const reloadPauseMsPerNode = 5;
/** How often each server is checked. A check of the server that agents connect to costs a TLS handshake. */
const checkPeriodMs = { server: 10_000, history: 2000 };

export interface BusOptions {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly nodeId: string;
  readonly clusterId: string;
  readonly listenHost: string;
  readonly advertiseHost: string;
  readonly directory: string;
  readonly files: BusFiles;
  readonly ports?: BusPorts;
}

/**
 * This manager's part of the NATS event bus. The bus carries notifications and history, while Raft is the source of truth. The only
 * operation that requires the bus is reading logs.
 */
export class Bus {
  readonly telemetry: Telemetry;
  readonly #options: BusOptions;
  readonly #plan: ServerPlan;
  readonly #history: History;
  readonly #writer: LogWriter;
  readonly #reconciler: Running;
  #servers: ServerProcess[] = [];
  #written = '';
  #writtenRoots = '';

  constructor(options: BusOptions) {
    const { store, clock, log } = options;
    this.#options = options;
    const { ports = defaultPorts } = options;
    const files = { ...options.files, rootFile: join(options.directory, 'roots.pem') };
    this.#plan = { ...options, files, ports, password: randomBytes(16).toString('hex') };
    this.#history = new History({ ...this.#plan, port: ports.history, clock, log });
    this.#writer = new LogWriter(this.#history, (id) => store.view().get('TASK', id) !== undefined);
    this.telemetry = new Telemetry(this.#history, options);
    let isDue = true;
    let reloadedAtMs = -Infinity;
    this.#reconciler = follow({
      source: store.watch({ kinds: ['NODE'] }),
      clock,
      onError: (error) => log.warn({ err: error }, 'failed to set up the event bus; retrying'),
      follower: {
        observe: (batch: Batch) => {
          isDue ||= concernsServers(batch);
        },
        work: async () => {
          if (!isDue) return undefined;
          const pauseMs = store.view().count('NODE') * reloadPauseMsPerNode;
          if (Math.abs(clock.now() - reloadedAtMs) < pauseMs) return reloadedAtMs + pauseMs;
          await this.#setUp();
          reloadedAtMs = clock.now();
          isDue = false;
          return undefined;
        },
      },
    });
  }

  /** Returns the `host:port` on each manager at which agents connect to the bus. */
  addresses(): string[] {
    const { store } = this.#options;
    const { client } = this.#plan.ports;
    const managers = store
      .view()
      .managers()
      .flatMap(({ manager }) => (manager === undefined ? [] : [manager.address]));
    return managers.map((address) => `${hostOf(address)}:${client}`);
  }

  /** Publishes a message on the bus, without any guarantee of delivery. */
  publish(subject: string, data: Uint8Array): void {
    this.#history.publish(subject, data);
  }

  /** Stores a node's log batches; see `LogStore.Append`. Throws `unavailable` while the bus is down or the disk is full. */
  async appendLogs(nodeId: string, batches: readonly LogBatch[]): Promise<AppendLogsResponse> {
    const { epoch } = this.#history;
    return { cursors: await this.#writer.append(nodeId, batches), epoch };
  }

  /** Streams stored log records. Throws `unavailable` while the bus is down. */
  readLogs(request: LogsRequest, signal: AbortSignal): AsyncGenerator<LogRecord> {
    const nodeOfTask = (id: string): string | undefined => this.#options.store.view().get('TASK', id)?.nodeId;
    const { store, nodeId, clock } = this.#options;
    const sources = { view: () => store.view(), nodeId, hasSpace: () => this.#history.hasSpace(), clock };
    return withDiskNotices(readLogs(this.#history, request, nodeOfTask, signal), request, sources);
  }

  /**
   * Disconnects all peers by restarting the NATS server that other nodes connect to. A reload would not verify the certificates of open
   * connections again.
   */
  disconnectPeers(): void {
    if (this.#servers.length > 0) this.#writeRoots();
    this.#servers[0]?.restart();
  }

  /** Makes the NATS server reload its configuration and certificates, for example after a certificate renewal. */
  reload(): void {
    if (this.#servers.length > 0) this.#writeRoots();
    // Skip the history server: its configuration has no certificates or nodes, and a reload would interrupt its readers.
    this.#servers[0]?.reload();
  }

  async stop(): Promise<void> {
    await this.#reconciler.stop();
    await this.telemetry.stop();
    await this.#history.close();
    await Promise.all(this.#servers.map((server) => server.stop()));
  }

  /** Writes the NATS configuration and starts both servers. If they are already running, a changed configuration is reloaded. */
  async #setUp(): Promise<void> {
    const { directory, store } = this.#options;
    const files = { server: join(directory, 'server.conf'), history: join(directory, 'history.conf') };
    const text = renderServer(this.#plan, store.view().list('NODE'));
    if (text === this.#written) return;
    await mkdir(directory, { recursive: true, mode: 0o700 });
    await writeFully(files.server, text);
    if (this.#servers.length === 0) await writeFully(files.history, renderHistory(this.#plan));
    if (this.#servers.length > 0) this.reload();
    else this.#start(files);
    this.#written = text;
  }

  #start(files: { readonly server: string; readonly history: string }): void {
    const { clock, log } = this.#options;
    this.#writeRoots();
    const { ports, listenHost } = this.#plan;
    const checks = {
      server: () => awaitGreeting(clock, localAddressOf(listenHost), ports.client, this.#plan.files),
      history: async () => {
        await awaitGreeting(clock, '127.0.0.1', ports.history);
        await this.#history.check();
      },
    };
    this.#servers = (['server', 'history'] as const).map(
      (name) =>
        new ServerProcess({
          configFile: files[name],
          check: checks[name],
          checkPeriodMs: checkPeriodMs[name],
          clock,
          log,
        }),
    );
  }

  /** Writes the copy of the cluster's roots that the NATS server trusts; see `trustAnchorsOf`. */
  #writeRoots(): void {
    const { rootFile } = this.#plan.files;
    const anchors = trustAnchorsOf(readFileSync(this.#options.files.rootFile, 'utf8'));
    // Write only a change, so that a certificate renewal also works on a full disk.
    if (anchors === this.#writtenRoots) return;
    writeFileSync(`${rootFile}.new`, anchors, { mode: 0o600 });
    renameSync(`${rootFile}.new`, rootFile);
    this.#writtenRoots = anchors;
  }
}

/**
 * Whether a batch of changes may affect the NATS configuration, which depends only on the set of nodes, their roles and the managers'
 * addresses.
 */
function concernsServers(batch: Batch): boolean {
  if (batch.overflow) return true;
  return batch.events.some(
    ({ kind, action, object, previous }) =>
      kind === 'NODE' &&
      (action !== 'updated' ||
        object.spec.role !== previous?.spec.role ||
        object.manager?.address !== previous?.manager?.address),
  );
}

/** The address at which this host reaches a server that listens on `listenHost`. A NATS wildcard address of either family includes IPv4. */
function localAddressOf(listenHost: string): string {
  const host = listenHost.replace(/^\[(.*)\]$/, '$1');
  return ['', '0.0.0.0', '::'].includes(host) ? '127.0.0.1' : host;
}

/** Replaces a configuration file atomically. Only the owner may read the file, because it contains the NATS servers' password. */
async function writeFully(path: string, text: string): Promise<void> {
  await writeFile(`${path}.new`, text, { mode: 0o600 });
  await rename(`${path}.new`, path);
}
