/**
 * Decides when a wait for services ends. The leader asks for each wait step of a deployment, and `tsctl` for the services that a command has
 * changed. Both first judge each service with `convergence.ts`. This is pure, and all times are on the caller's clock.
 */
import type { Service, Task } from '../index.ts';
import { monitorMsDefault } from './monitor-period.ts';

export const defaultTimeoutMs = 600_000;
/**
 * The minimum time for which new tasks are watched, whatever the monitor period, because even a program that exits immediately is briefly
 * running.
 */
export const settleMs = 2000;
/** How long tasks may lack a node or an address, without any progress, before the wait fails. */
export const stuckMs = 15_000;

/** Something that a wait has yet to see, such as a service whose tasks are healthy. */
export interface Awaited {
  readonly state: 'working' | 'done' | 'failed';
  /** A message that says why the condition is not met. */
  readonly problem: string;
  readonly failedTask?: Task | undefined;
  readonly isUnplaced?: boolean | undefined;
  /** Whether a canary runs, or a volume is being prepared for replication, which takes longer with more data. Either stops the default timeout. */
  readonly isPreparing?: boolean | undefined;
  /** Whether the delay says nothing against the release, as when a rollback waits for a running job. It stops any timeout. */
  readonly isHeld?: boolean | undefined;
}

export interface Wait<One extends Awaited> {
  /** What is not done yet. */
  readonly open: readonly One[];
  /** The crashes that fail the wait, or that hold it until the task's replacement has run until `untilMs`. */
  readonly crashes: readonly (One & { readonly untilMs: number })[];
  /** Anything besides `open` whose change counts as progress. */
  readonly marks?: unknown;
  /** The user's timeout, or 0 for the default. */
  readonly timeoutMs: number;
  /** When the timeout expires, unless it was stopped. */
  readonly deadlineMs: number;
  /** How long the tasks must stay as they are once nothing is open, and since when they are known to have, or else Infinity. */
  readonly settleMs: number;
  readonly unchangedSinceMs: () => number;
  /** When the last monitor period ends. */
  readonly monitoredUntilMs: () => number;
}

/** What the caller keeps from one verdict on a wait to the next. Without it, the wait starts counting again. */
export interface Stable {
  /** The state of the wait, which has been the same since `sinceMs`. */
  readonly key: string;
  readonly sinceMs: number;
  /** Infinity while the timeout is stopped, and then when that ended. The timeout starts anew from then. */
  readonly heldUntilMs?: number;
}

/**
 * After `waiting`, ask again at the next change, or at `untilMs`. Its `crashes` are empty unless they alone hold the wait. `crashing` means
 * that no replacement has outlived its crash in time, and `stuck` that only tasks without a place are open, and nothing changes.
 */
export type Verdict<One> = { readonly stable: Stable; readonly deadlineMs: number } & (
  | { readonly type: 'waiting'; readonly untilMs: number; readonly crashes: readonly One[] }
  | { readonly type: 'converged'; readonly atMs: number }
  | { readonly type: 'failed' | 'crashing' | 'late' | 'stuck'; readonly culprits: readonly One[] }
);

export function judgeWait<One extends Awaited>(wait: Wait<One>, last: Stable | undefined, nowMs: number): Verdict<One> {
  const { open, crashes } = wait;
  const stable = stableOf(wait, last, nowMs);
  const restartedMs = Math.min(stable.heldUntilMs, nowMs) + (wait.timeoutMs || defaultTimeoutMs);
  const deadlineMs = Math.max(wait.deadlineMs, restartedMs);
  const common = { stable, deadlineMs };
  const waiting = (untilMs: number, held: readonly One[] = []): Verdict<One> => ({
    ...common,
    type: 'waiting',
    untilMs,
    crashes: held,
  });
  const failed = [...open, ...crashes].filter(({ state }) => state === 'failed');
  if (failed.length > 0) return { ...common, type: 'failed', culprits: failed };
  if (open.length > 0) {
    if (nowMs >= deadlineMs) return { ...common, type: 'late', culprits: open };
    const stuckAtMs = open.every(({ isUnplaced }) => isUnplaced) ? stable.sinceMs + stuckMs : Infinity;
    return nowMs < stuckAtMs ? waiting(Math.min(deadlineMs, stuckAtMs)) : { ...common, type: 'stuck', culprits: open };
  }
  // The timeout does not fail tasks that run. It only cuts a long monitor period short, though never the watch that follows a crash.
  const limitMs = deadlineMs + monitorMsDefault;
  if (crashes.length > 0) {
    if (nowMs >= limitMs) return { ...common, type: 'crashing', culprits: crashes };
    return waiting(Math.min(limitMs, ...crashes.map(({ untilMs }) => untilMs)), crashes);
  }
  const settledMs = Math.min(stable.sinceMs, wait.unchangedSinceMs()) + wait.settleMs;
  const atMs = Math.max(stable.sinceMs, settledMs, Math.min(wait.monitoredUntilMs(), limitMs));
  return nowMs < atMs ? waiting(atMs) : { ...common, type: 'converged', atMs };
}

function stableOf(
  { open, marks, timeoutMs }: Wait<Awaited>,
  last: Stable | undefined,
  nowMs: number,
): Required<Stable> {
  const key = JSON.stringify([open.map(({ problem, isUnplaced = false }) => [problem, isUnplaced]), marks]);
  const isDefault = timeoutMs === 0 || timeoutMs === defaultTimeoutMs;
  const isHeld = open.some((one) => one.isHeld === true || (isDefault && one.isPreparing === true));
  return {
    key,
    sinceMs: last?.key === key ? last.sinceMs : nowMs,
    heldUntilMs: isHeld ? Infinity : Math.min(last?.heldUntilMs ?? -Infinity, nowMs),
  };
}

/** The message of a wait that has given up on `culprits`, and the task whose log explains it. */
export function describeCulprits(
  culprits: readonly Awaited[],
  code: 'timeout' | 'failedPrecondition',
): { readonly message: string; readonly task: Task | undefined } {
  const first = culprits.find(({ state }) => state === 'failed') ?? culprits.find(({ failedTask }) => failedTask);
  const problems = culprits.map(({ problem }) => problem).join('; ');
  return { message: `${code === 'timeout' ? 'not converged: ' : ''}${problems}`, task: first?.failedTask };
}

export function runsCanary({ update: { canary } }: Service): boolean {
  return canary?.state === 'CANARY_RUNNING' && canary.startedAtMs !== 0;
}

/** The service as a wait for a restart judges it while its update is paused: without that update, and with every task up to date. */
export function ofAnyVersion(service: Service): Service {
  return { ...service, specVersion: 0, update: { ...service.update, state: 'UPDATE_NONE' } };
}
