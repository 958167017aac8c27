import { sleep } from '../../proto/base/clock.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { isTerminal, note, rowsOf, type Io } from '../base/io.ts';
import { mapLimited } from '../../proto/base/map-limited.ts';
import { LiveLines } from '../output/live-lines.ts';
import { Host, type Login } from './host.ts';

export type Report = (status: string) => void;

const parallelHostsMax = 8;

/** The hosts that one command works on. Disposing of the fleet closes their SSH connections. */
export class Fleet {
  readonly #io: Io;
  readonly #hosts: Host[] = [];

  constructor(io: Io) {
    this.#io = io;
  }

  add(login: Login | undefined): Host {
    const host = new Host(this.#io, login);
    this.#hosts.push(host);
    return host;
  }

  /** Connects to all hosts and returns the failures. On a terminal, hosts connect one at a time, because ssh and sudo may prompt. */
  connect(root: 'required' | 'optional'): Promise<Map<Host, AppError>> {
    return attemptAll(this.#hosts, (host) => host.connect(root), isTerminal(this.#io.stdin) ? 1 : parallelHostsMax);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#hosts.map((host) => host.close()));
  }
}

/** Works on items in parallel. One failure does not stop the others; a cancellation does. */
export async function attemptAll<Item>(
  items: readonly Item[],
  work: (item: Item) => Promise<void>,
  width = parallelHostsMax,
): Promise<Map<Item, AppError>> {
  const failures = new Map<Item, AppError>();
  await mapLimited(items, width, async (item) => {
    await work(item).catch((error: unknown) => failures.set(item, toAppError(error)));
    if (failures.get(item)?.code === 'cancelled') throw failures.get(item);
  });
  return failures;
}

export function throwFailures(failures: ReadonlyMap<{ readonly name: string }, AppError>): void {
  const [first] = failures.values();
  if (first === undefined) return;
  throw new AppError(first.code, [...failures].map(([{ name }, { message }]) => `${name}: ${message}`).join('\n'));
}

/** Works on items in parallel, with a status line for each. Throws all failures together at the end. */
export async function withProgress<Item extends { readonly name: string }>(
  io: Io,
  items: readonly Item[],
  work: (item: Item, report: Report) => Promise<void>,
): Promise<void> {
  using display = new LiveLines(io);
  const lines = new Map(items.map((item) => [item, `${item.name}: waiting`]));
  const failures = await attemptAll(items, async (item) => {
    const report: Report = (status) => {
      const line = `${item.name}: ${status}`;
      if (lines.get(item) === line || io.signal.aborted) return;
      lines.set(item, line);
      if (display.isLive && items.length < rowsOf(io.stderr)) display.show([...lines.values()]);
      else note(io, line);
    };
    await work(item, report).catch((error: unknown) => {
      report('failed');
      throw error;
    });
  });
  throwFailures(failures);
}

interface WaitOptions {
  readonly timeoutMs: number;
  readonly stableMs?: number;
  readonly pollMs?: number | undefined;
}

/** Polls until `findProblem` has returned nothing for `stableMs`. An error ends the wait. Throws `timeout` with the last problem. */
export async function waitUntil(
  { clock, signal }: Io,
  { timeoutMs, stableMs = 0, pollMs = 500 }: WaitOptions,
  findProblem: () => Promise<string | undefined>,
): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  let clearSinceMs: number | undefined;
  for (;;) {
    const problem = await findProblem();
    const nowMs = performance.now();
    clearSinceMs = problem === undefined ? (clearSinceMs ?? nowMs) : undefined;
    if (clearSinceMs !== undefined && nowMs - clearSinceMs >= stableMs) return;
    if (problem !== undefined && nowMs >= deadlineMs) throw new AppError('timeout', `timed out: ${problem}`);
    await sleep(clock, pollMs, signal);
  }
}

/** Like `waitUntil`, but an error counts as a problem. */
export function waitUntilClear(
  io: Io,
  options: WaitOptions,
  findProblem: () => Promise<string | undefined>,
): Promise<void> {
  return waitUntil(io, options, () => findProblem().catch((error: unknown) => toAppError(error).message));
}
