import { readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { closeSync } from 'node:fs';
import * as z from 'zod';
import { Backoff, Notifier, sleep, type Clock, type Log } from '../../proto/base/index.ts';
import type { HostClaim } from '../../proto/gen/tallship/v1/HostClaim.ts';
import { fatalPrefix, heartbeat, logLostExitCode, managerPrefix } from '../../proto/model/cluster/manager-exit.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import { AppError } from '../../proto/rpc/index.ts';
import {
  createPipe,
  pollUntil,
  readInside,
  spawnProcess,
  streamOf,
  writeFileAtomic,
  type Child,
} from '../host/index.ts';
import { removeDirectory } from './manager-directories.ts';
import { ManagerSandbox } from './manager-sandbox.ts';
import { findManagerUser } from './manager-user.ts';
import { ManagerWatchdog, silenceMsMax } from './manager-watchdog.ts';

/** The content of tsmanager's `--config` file. */
export interface ManagerConfig {
  readonly nodeId: string;
  readonly hostname: string;
  readonly advertiseAddress: string;
  readonly listenAddress: string;
  readonly socket: string;
  readonly stateDirectory: string;
  readonly busDirectory: string;
  readonly certificateFile: string;
  readonly keyFile: string;
  readonly rootFile: string;
  readonly membershipFile: string;
  /** How the manager starts. `recover` keeps the state and removes all other managers. */
  readonly mode: 'init' | 'join' | 'restart' | 'recover';
  readonly join?: readonly string[];
  readonly init?: ClusterSeed;
  /**
   * The counters with which this host proves that it is not a copy of the node's disk. Set only if no leader has accepted them since the
   * boot.
   */
  readonly unconfirmedClaim?: HostClaim | undefined;
}

export interface ClusterSeed {
  readonly clusterId: string;
  readonly rootKey: string;
  readonly rootCertificate: string;
  readonly spec: object;
  /** A snapshot to restore. */
  readonly snapshotFile?: string;
}

export interface ManagerProcessOptions {
  /** The `tsmanager` program and its first arguments. */
  readonly command: readonly [string, ...string[]];
  /**
   * The path of tsmanager's configuration file. It is in memory and readable only by root, because the first configuration holds the
   * cluster's key.
   */
  readonly configFile: string;
  /** Returns the keys of the encrypted state. It is called at every start of tsmanager. */
  readonly dataKeys?: (() => Promise<readonly string[]>) | undefined;
  /** The node's private key, in place of the contents of `keyFile`. */
  readonly nodeKey?: (() => string) | undefined;
  /** Called when tsmanager exits with `logLostExitCode`, with the managers' addresses that it has learned. It is not restarted then. */
  readonly onLogLost?: (managers: readonly string[]) => void;
  readonly clock: Clock;
  readonly log: Log;
}

const stopGraceMs = 10_000;
const orphanPollMs = 50;
/** If tsmanager has run for this long, the restart backoff is reset. */
const stableMs = 10_000;

/** Supervises tsmanager while this node is a manager. */
export class ManagerProcess {
  /** Notifies when `conditions` changes. */
  readonly changes = new Notifier();
  readonly #options: ManagerProcessOptions;
  #config: ManagerConfig | undefined;
  /** The running tsmanager. It is cleared on exit, because the PID can be reused. */
  #child: Child | undefined;
  #sandbox: ManagerSandbox | undefined;
  #stopping = new AbortController();
  #supervision: Promise<void> | undefined;
  #isReady = false;
  /** Why tsmanager has exited, and then why its first restart has failed. Each change is a write to the Raft log. */
  #failure: { readonly error: string; readonly isOfStart: boolean } | undefined;

  constructor(options: ManagerProcessOptions) {
    this.#options = options;
  }

  get running(): boolean {
    return this.#config !== undefined;
  }

  /** Whether tsmanager has started its API, and has been neither stopped nor lost since. */
  get isReady(): boolean {
    return this.#isReady;
  }

  get conditions(): Fault[] {
    return this.#failure === undefined ? [] : [{ kind: 'manager-down', params: { error: this.#failure.error } }];
  }

  /** Resolves when the API is ready. If the first start fails, rejects and leaves nothing running. */
  async start(config: ManagerConfig): Promise<void> {
    if (this.#config !== undefined) return;
    this.#config = config;
    this.#stopping = new AbortController();
    try {
      await this.#launch(config);
    } catch (error) {
      this.#config = undefined;
      throw error;
    }
    const { init: _, ...lasting } = config;
    this.#supervision = this.#supervise({ ...lasting, mode: 'restart' });
  }

  /** Makes tsmanager load its renewed certificates. */
  reload(): void {
    this.refreshFiles();
    if (this.#child !== undefined) process.kill(this.#child.pid, 'SIGHUP');
  }

  /** Updates tsmanager's copies of the agent's files. */
  refreshFiles(): void {
    this.#sandbox?.refresh();
  }

  /** Transfers leadership and stops the process. */
  async stop(): Promise<void> {
    const child = this.#child;
    this.#stopping.abort();
    this.#isReady = false;
    this.#setFailure(undefined);
    if (child !== undefined) {
      process.kill(child.pid, 'SIGTERM');
      const cancelKill = this.#options.clock.after(stopGraceMs, () => process.kill(child.pid, 'SIGKILL'));
      await child.exited;
      cancelKill();
    }
    await this.#supervision;
    this.#sandbox = undefined;
    if (this.#config !== undefined) await ManagerSandbox.remove(this.#config);
    this.#config = undefined;
  }

  /** Clears the manager's directories after it has left Raft. `clearState` deletes or moves the one with its log and state. */
  async forget(
    config: Pick<ManagerConfig, 'stateDirectory' | 'busDirectory' | 'socket'>,
    clearState: (directory: string) => Promise<void>,
  ): Promise<void> {
    await this.stop();
    await endOrphan(this.#options);
    await ManagerSandbox.remove(config);
    await clearState(config.stateDirectory);
    await removeDirectory(config.busDirectory);
  }

  async #supervise(config: ManagerConfig): Promise<void> {
    const { signal } = this.#stopping;
    const { clock, log } = this.#options;
    const backoff = new Backoff({ firstMs: 200, maxMs: 5000 });
    while (!signal.aborted) {
      const startedMs = clock.now();
      const exit = await this.#child?.exited;
      if (signal.aborted) return;
      log.error({ exit }, 'tsmanager exited; restarting it');
      if (clock.now() - startedMs > stableMs) backoff.reset();
      await sleep(clock, backoff.next(), signal).catch(() => undefined);
      if (signal.aborted) return;
      await this.#launch(config).catch((error: unknown) => log.error({ err: error }, 'failed to start tsmanager'));
    }
  }

  #setFailure(failure: { readonly error: string; readonly isOfStart: boolean } | undefined): void {
    if (failure === this.#failure) return;
    this.#failure = failure;
    this.changes.notify();
  }

  async #launch(config: ManagerConfig): Promise<void> {
    try {
      await this.#spawn(config);
    } catch (error) {
      if (!this.#stopping.signal.aborted && this.#failure?.isOfStart !== true)
        this.#setFailure({ error: error instanceof Error ? error.message : String(error), isOfStart: true });
      throw error;
    }
    this.#isReady = this.#child !== undefined && !this.#stopping.signal.aborted;
    if (this.#isReady) this.#setFailure(undefined);
  }

  async #spawn(config: ManagerConfig): Promise<void> {
    const { command, configFile, dataKeys, nodeKey, clock, log } = this.#options;
    this.#sandbox = undefined;
    await endOrphan(this.#options);
    const sandbox = new ManagerSandbox(config, await findManagerUser(), nodeKey);
    const overrides = await sandbox.prepare();
    this.#sandbox = sandbox;
    await writeFileAtomic(configFile, JSON.stringify({ ...config, ...overrides, dataKeys: await dataKeys?.() }), 0o600);
    // Check for a stop one last time. Nothing is awaited until `#child` is set, so a later `stop` sees the child.
    this.#stopping.signal.throwIfAborted();
    const output = createPipe();
    const args = ['--no-new-privs', ...command, '--config', configFile];
    const child = spawnProcess('setpriv', args, { descriptors: { 1: output.write, 2: 2 } });
    closeSync(output.write);
    this.#child = child;
    let fatalError: string | undefined;
    const managers: string[] = [];
    const lines = createInterface({ input: streamOf(output.read, 'read') });
    const outputEnded = new Promise((resolve) => {
      lines.once('close', resolve);
    });
    const watchdog = new ManagerWatchdog(clock, () => {
      fatalError = `it was frozen for ${silenceMsMax / 1000}s, and has been killed`;
      log.error('tsmanager is frozen; killing it');
      process.kill(child.pid, 'SIGKILL');
    });
    void child.exited.then(({ code, signal }) => {
      watchdog.stop();
      this.#child = undefined;
      if (this.#isReady)
        this.#setFailure({ error: fatalError ?? `it exited (${signal ?? `exit code ${code}`})`, isOfStart: false });
      this.#isReady = false;
      if (code !== logLostExitCode) return;
      this.#stopping.abort();
      this.#config = undefined;
      // The exit may be seen before the last lines are read.
      void outputEnded.then(() => this.#options.onLogLost?.(managers));
    });
    const ready = new Promise<void>((resolve) => {
      lines.on('line', (line) => {
        if (line === 'ready') resolve();
        if (line === heartbeat.line && this.#child === child) watchdog.heard();
        if (line.startsWith(fatalPrefix)) fatalError = line.slice(fatalPrefix.length);
        if (line.startsWith(managerPrefix)) managers.push(line.slice(managerPrefix.length));
      });
    });
    await writeFileAtomic(pidFileOf(configFile), String(child.pid));
    const died = child.exited.then(({ code, signal }) => {
      throw new AppError(
        'unavailable',
        `tsmanager exited during startup (${signal ?? `exit code ${code}`})${fatalError ? `: ${fatalError}` : '; to see why, run `sudo journalctl -u tsagent -n 50` on that host'}`,
      );
    });
    await Promise.race([ready, died]);
    // Ignore the rejection from an exit after startup, which `#supervise` handles.
    died.catch(() => undefined);
    try {
      sandbox.finishStartup();
      // Rewrite the configuration file without the keys, which tsmanager has already read. The file stays, because tsctl reads it.
      await writeFileAtomic(configFile, JSON.stringify({ ...config, init: undefined }), 0o600);
    } catch (error) {
      if (this.#child === child) process.kill(child.pid, 'SIGKILL');
      await child.exited;
      throw error;
    }
  }
}

/** Whether the state on disk belongs to a demoted Raft member. Call it only for a node that the leader does not list as a Raft member. */
export async function hasRetiredState(
  { stateDirectory }: Pick<ManagerConfig, 'stateDirectory'>,
  retiredRaftId: number | undefined,
): Promise<boolean> {
  if (retiredRaftId === undefined) return false;
  const text = readInside(stateDirectory, 'raft/identity.json') ?? '';
  try {
    return z.object({ raftId: z.number() }).parse(JSON.parse(text)).raftId === retiredRaftId;
  } catch {
    // Treat an unreadable Raft identity file as that of the demoted member, because a member that has joined since the demotion would have
    // written an intact file.
    return true;
  }
}

function pidFileOf(configFile: string): string {
  return `${configFile}.pid`;
}

/** Gracefully stops a tsmanager that a killed agent left running, so that this agent can start one that it supervises as its child. */
export async function endOrphan({ configFile, clock, log }: Omit<ManagerProcessOptions, 'command'>): Promise<void> {
  const read = (path: string): Promise<string> => readFile(path, 'utf8').catch(() => '');
  const pid = Number(await read(pidFileOf(configFile)));
  const isOurs = async (): Promise<boolean> => pid > 1 && (await read(`/proc/${pid}/cmdline`)).includes(configFile);
  if (!(await isOurs())) return;
  log.info({ pid }, 'stopping the tsmanager left by the previous agent');
  process.kill(pid, 'SIGTERM');
  // Poll for the process's exit, because it is not a child of this agent.
  const timing = { periodMs: orphanPollMs, timeoutMs: stopGraceMs };
  while (!(await pollUntil(clock, timing, async () => !(await isOurs())))) process.kill(pid, 'SIGKILL');
}
