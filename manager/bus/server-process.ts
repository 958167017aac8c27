import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { Backoff, backoffMs, Reconciler, type Clock, type Log } from '../../proto/base/index.ts';

export interface ServerProcessOptions {
  readonly configFile: string;
  /** Rejects if the server needs a restart, for example because it does not answer. It must have a timeout of its own. */
  readonly check: () => Promise<void>;
  /** The pause after a check that has passed. */
  readonly checkPeriodMs: number;
  readonly clock: Clock;
  readonly log: Log;
}

/** If nats-server ran for this long before it exited, the backoff for its restarts is reset. */
const healthyMs = 10_000;
const stopGraceMs = 3000;
/** How long after its start nats-server is assumed to have installed its signal handlers. */
const settleMs = 5000;
/** How long a new server may take to pass its first check. It doubles with each server that misses it, because a large history loads slowly. */
const startLimit = { firstMs: 60_000, maxMs: 3600_000 } as const;
const recheckMs = 2000;
const failedChecksMax = 3;

/** Keeps one nats-server running until it is stopped. It is restarted when it exits, does not start in time, or fails several checks in a row. */
export class ServerProcess {
  readonly #options: ServerProcessOptions;
  readonly #backoff = new Backoff({ firstMs: 200, maxMs: 10_000 });
  readonly #checks: Reconciler;
  #failedChecks = 0;
  #child: ChildProcess | undefined;
  #cancelRestart: () => void = () => undefined;
  #cancelReload: () => void = () => undefined;
  #startedMs = 0;
  #missedStarts = 0;
  /** Set until the running server has passed a check. */
  #cancelStartDeadline: (() => void) | undefined;
  #stopped = false;

  constructor(options: ServerProcessOptions) {
    this.#options = options;
    const { clock, log, configFile } = options;
    this.#checks = new Reconciler({
      reconcile: () => this.#check(),
      clock,
      periodMs: options.checkPeriodMs,
      backoff: { firstMs: recheckMs, maxMs: recheckMs },
      onError: (error) =>
        log.warn({ err: error, configFile }, 'nats-server fails its check; restarting it if that lasts'),
    });
    this.#launch();
    this.#checks.markDirty();
  }

  /** Makes the server reread its configuration and certificates. Connections stay open. */
  reload(): void {
    this.#child?.kill('SIGHUP');
    const { clock } = this.#options;
    const settledInMs = this.#startedMs + settleMs - clock.now();
    if (settledInMs <= 0 || this.#stopped) return;
    // Send SIGHUP again later, because a server that has just started may have read the old file and not yet handle the signal.
    this.#cancelReload();
    this.#cancelReload = clock.after(settledInMs, () => this.#child?.kill('SIGHUP'));
  }

  restart(): void {
    const child = this.#child;
    if (child === undefined) return;
    child.kill('SIGTERM');
    child.once(
      'exit',
      this.#options.clock.after(stopGraceMs, () => child.kill('SIGKILL')),
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    // Do not wait for the checks to stop, because one may be blocked on the server.
    void this.#checks.stop();
    this.#cancelRestart();
    this.#cancelReload();
    // With `#stopped` set, `restart` only terminates the server and does not launch it again.
    this.restart();
    if (this.#child !== undefined) await once(this.#child, 'exit');
  }

  async #check(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    try {
      await this.#options.check();
    } catch (error) {
      // A check that began before a restart says nothing about the new process.
      if (this.#child !== child || this.#cancelStartDeadline !== undefined) return;
      this.#failedChecks += 1;
      if (this.#failedChecks >= failedChecksMax) this.restart();
      throw error;
    }
    if (this.#child !== child) return;
    this.#failedChecks = 0;
    this.#missedStarts = 0;
    this.#endStart();
  }

  #endStart(): void {
    this.#cancelStartDeadline?.();
    this.#cancelStartDeadline = undefined;
  }

  #launch(): void {
    const { configFile, clock, log } = this.#options;
    const startedMs = clock.now();
    this.#startedMs = startedMs;
    this.#failedChecks = 0;
    // `setpriv --pdeathsig` ends the server with this process, so that the next tsmanager finds its ports free. `nohup` keeps a reload's
    // SIGHUP from killing the server while it starts.
    const command = ['--pdeathsig', 'TERM', 'nohup', 'nats-server', '-c', configFile];
    const child = spawn('setpriv', command, { stdio: descriptorsFor(configFile) });
    this.#child = child;
    const limitMs = backoffMs(startLimit, this.#missedStarts);
    this.#cancelStartDeadline = clock.after(
      limitMs,
      () => {
        log.warn({ configFile, limitMs }, 'nats-server has not started in time');
        this.#missedStarts += 1;
        this.restart();
      },
      'deadline',
    );
    const onEnd = (reason: string): void => {
      if (this.#child !== child) return;
      this.#child = undefined;
      this.#endStart();
      if (this.#stopped) return;
      if (clock.now() - startedMs > healthyMs) this.#backoff.reset();
      log.warn({ reason, configFile }, 'nats-server exited; restarting it');
      this.#cancelRestart = clock.after(this.#backoff.next(), () => this.#launch());
    };
    child.once('exit', (code, signal) => onEnd(signal ?? `exit code ${code}`));
    child.once('error', (error) => onEnd(error.message));
  }
}

/**
 * Returns the `stdio` option for spawning the server. If the path is under `/proc/self/fd/N`, the server must inherit descriptor N under
 * the same number to open it.
 */
function descriptorsFor(path: string): 'ignore' | ('ignore' | number)[] {
  const held = Number(/^\/proc\/self\/fd\/(\d+)\//.exec(path)?.[1]);
  return Number.isNaN(held) ? 'ignore' : [...Array.from({ length: held }, () => 'ignore' as const), held];
}
