import { closeSync, openSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import type { Clock } from '../../../proto/base/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import {
  changeLink,
  Descriptor,
  hasIpv6,
  inNamespace,
  KernelError,
  killGroup,
  Netlink,
  openSocket,
  processEnd,
  readTextIfReadable,
  replaceFileSync,
  run,
  settlesWithin,
  spawnProcess,
  stopListening,
} from '../../host/index.ts';
import type { ProxyFiles } from './files.ts';
import { ports } from './forwarding.ts';

const program = 'haproxy';
const checkTimeoutMs = 120_000;
const terminateTimeoutMs = 5000;
const loopbackIndex = 1;
/**
 * The value of `tcp_retries2`, which drops a connection with unacknowledged data after 6 s. Unlike TCP_USER_TIMEOUT, it does not drop the
 * connection to a task that is only slow to read an upload.
 */
const retransmissionsMax = 4;
/**
 * How much freed memory glibc keeps for each of HAProxy's threads. The default is less than two buffers, so a busy proxy would give its
 * buffers back to the kernel all the time, and take about ten page faults for each request.
 */
const keptFreeBytes = 16 * 2 ** 20;

interface Listener {
  /** The environment variable through which HAProxy's configuration refers to this listener. */
  readonly variable: string;
  readonly address: string;
  readonly port: number;
  readonly namespace: string | undefined;
}

/** HAProxy's master process. It has a session of its own, and so outlives the agent. */
export class Master {
  readonly pid: number;
  readonly ended: Promise<unknown>;
  readonly #files: ProxyFiles;
  #hasEnded = false;

  private constructor(files: ProxyFiles, pid: number, ended: Promise<unknown>) {
    this.#files = files;
    this.pid = pid;
    this.ended = ended.then(() => (this.#hasEnded = true));
  }

  /** Returns the master process that an earlier agent started, if it is still running. */
  static find(files: ProxyFiles): Master | undefined {
    const pid = Number(readTextIfReadable(files.pid));
    const isOurs = readTextIfReadable(`/proc/${pid}/cmdline`)?.split('\0').includes(files.masterSocket) === true;
    return isOurs ? new Master(files, pid, processEnd(pid)) : undefined;
  }

  /**
   * Starts HAProxy in `namespace`. The public sockets are opened here, in the host's namespace: the master holds them across
   * reloads, and, without SO_REUSEPORT, never shares a port with another HAProxy.
   */
  static async start(files: ProxyFiles, namespace: string): Promise<Master> {
    await prepareNamespace(namespace);
    using output = new Descriptor(openSync(files.output, 'a', 0o600));
    truncateSync(files.output);
    const listeners = listenersOf(namespace);
    const sockets: number[] = [];
    try {
      for (const listener of listeners) sockets.push(bind(listener));
      const { pid, exited } = spawnProcess(program, ['-W', '-S', files.masterSocket, '-f', files.config], {
        newSession: true,
        cwd: '/',
        networkNamespace: namespace,
        env: environment(listeners, (_, index) => `fd@${3 + index}`),
        descriptors: Object.fromEntries([output.fd, output.fd, ...sockets].map((fd, index) => [1 + index, fd])),
      });
      replaceFileSync(files.pid, String(pid));
      return new Master(files, pid, exited);
    } finally {
      for (const socket of sockets) closeSync(socket);
    }
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  runsIn(namespace: string): boolean {
    return statSync(`/proc/${this.pid}/ns/net`, { throwIfNoEntry: false })?.ino === statSync(namespace).ino;
  }

  /** Makes the public ports refuse connections. HAProxy itself never closes inherited sockets, so clients would wait in the backlog. */
  stopListening(): void {
    for (const [index, { variable }] of listenersOf(undefined).entries())
      if (variable.startsWith('PUBLIC_')) stopListening(this.pid, 3 + index);
  }

  /**
   * Returns the alerts that HAProxy has printed since the last call. It empties the output file, which also keeps the file from growing.
   */
  takeAlerts(): string {
    const output = readTextIfReadable(this.#files.output) ?? '';
    if (output !== '') truncateSync(this.#files.output);
    return alertsIn(output);
  }

  /** Terminates HAProxy, which closes all its connections. */
  async terminate(clock: Clock): Promise<void> {
    if (this.#hasEnded) return;
    // Signal the whole process group. A master that blocks signals after a failed reload still exits with its last worker, and a worker that
    // hangs would outlive its master and keep the public ports.
    killGroup(this.pid, 'SIGTERM');
    if (await settlesWithin(clock, this.ended, terminateTimeoutMs)) return;
    killGroup(this.pid, 'SIGKILL');
    await settlesWithin(clock, this.ended, terminateTimeoutMs);
  }
}

/** Whether a package update has replaced the process's program or one of its libraries. A reload executes the new files. */
export function runsReplacedCode(pid: number): boolean {
  return /^\S+ r-xp .* \/(?!memfd:|dev\/)\S+ \(deleted\)$/m.test(readTextIfReadable(`/proc/${pid}/maps`) ?? '');
}

/** Runs `haproxy -c` on the configuration on disk. Returns the error, or undefined if the configuration is valid. */
export async function checkConfig(files: ProxyFiles): Promise<string | undefined> {
  const env = environment(listenersOf(undefined), ({ address, port }) => `${address}:${port}`);
  const result = await run(program, ['-c', '-f', files.config], { env, timeoutMs: checkTimeoutMs }).catch(
    (error: unknown) => {
      if (!(error instanceof KernelError && error.errno === 'ENOENT')) throw error;
      throw new AppError('failedPrecondition', 'HAProxy is not installed on this node; install the package haproxy');
    },
  );
  if (result.code === 0) return undefined;
  return alertsIn(result.stderr + result.stdout) || `${program} -c failed (${result.code ?? result.signal})`;
}

function listenersOf(namespace: string | undefined): Listener[] {
  return Object.entries(ports).flatMap(([scheme, port]) => [
    ...['0.0.0.0', ...(hasIpv6() ? ['::'] : [])].map((address) => ({
      variable: `PUBLIC_${scheme.toUpperCase()}`,
      address,
      port,
      namespace: undefined,
    })),
    { variable: `HANDOVER_${scheme.toUpperCase()}`, address: '127.0.0.1', port, namespace },
  ]);
}

function environment(
  listeners: readonly Listener[],
  addressOf: (listener: Listener, index: number) => string,
): Record<string, string | undefined> {
  const env: Record<string, string | undefined> = {
    PATH: process.env['PATH'],
    MALLOC_TRIM_THRESHOLD_: String(keptFreeBytes),
  };
  for (const [index, listener] of listeners.entries())
    env[listener.variable] = [env[listener.variable] ?? [], addressOf(listener, index)].flat().join();
  return env;
}

/** Opens and binds a listener's socket. HAProxy calls `listen` itself, with its own backlog. */
function bind({ namespace, address, port }: Listener): number {
  try {
    return openSocket({ namespace, protocol: 'tcp', address, port }).descriptor;
  } catch (error) {
    if (!(error instanceof KernelError && error.errno === 'EADDRINUSE')) throw error;
    throw new AppError(
      'portTaken',
      `port ${port} is in use on this node; "ss -ltnp sport = :${port}" shows by which program`,
    );
  }
}

async function prepareNamespace(namespace: string): Promise<void> {
  using netlink = Netlink.open(namespace);
  await netlink.applyAll([changeLink(loopbackIndex, { up: true }, 'lo')]);
  inNamespace(namespace, () => writeFileSync('/proc/sys/net/ipv4/tcp_retries2', String(retransmissionsMax)));
}

function alertsIn(output: string): string {
  const alerts = [...output.matchAll(/^\[ALERT\].*?\) : (?:config : )?(.*(?:\n[^[\n].*)*)/gm)];
  return alerts
    .slice(0, 3)
    .map(([, text = '']) => text.replaceAll('\n', ' '))
    .join('; ');
}
