import { join } from 'node:path';
import { Reconciler, sleep, type Clock, type Log } from '../../proto/base/index.ts';
import { describeConditions, isInconclusive } from '../../proto/model/health/conditions.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import { toAppError } from '../../proto/rpc/index.ts';
import { readJsonIfValid, replaceFileSync, settlesWithin } from '../host/index.ts';

/** A test of one thing that tasks need. */
export interface HostTest {
  /** Identifies the test from one round to the next. */
  readonly key: string;
  /** Resolves with the error, or with undefined if the test passes. Rejects if it could not run, which says nothing about the host. */
  readonly run: () => Promise<string | undefined>;
  readonly conditionsFor: (error: string) => readonly Fault[];
}

export interface ConditionMonitorOptions {
  /** Called for each round, because disks are mounted and a manager is started while the agent runs. */
  readonly hostTests: () => readonly HostTest[];
  /** Keeps the conditions for the next agent, until a reboot. It is in memory, so it does not hang with a disk. */
  readonly runDirectory: string;
  /** Whether an automatic failover depends on the tests, which then run more often. */
  readonly hasFailover: () => boolean;
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly log: Log;
}

const periodMs = { usual: 15_000, urgent: 3000 } as const;
/** A test that takes this long counts as hanging until it answers. It is the time after which Linux gives up on a disk's command. */
const deadlineMs = 30_000;
/** A failure counts only if it is still there after this time. */
const confirmMs = 500;
/** A condition ends after this many passes in a row, so that a disk that fails now and then is one incident. */
const passesMin = 3;
/** How long `check` waits for slow tests. */
const checkMsMax = 2000;
/** How long an inconclusive result is remembered. Its condition may end within seconds, before anyone has run `doctor`. */
const rememberMs = 3_600_000;

interface TestState {
  /** Pending until the test's run has ended, even after its deadline, so that a disk that hangs blocks only one run. */
  running?: Promise<void> | undefined;
  /** The conditions from a missing answer, or from the first error. Later errors do not replace them, because each change is a write to the Raft log. */
  conditions: readonly Fault[];
  passes: number;
  /** True if the conditions rest only on a missing answer. */
  isOverdue?: boolean;
  /** How long the last run took if it passed after the deadline. The next run gets that much more time, because slow is not broken. */
  slowMs?: number;
  lastInconclusive?: { readonly condition: Fault; readonly atMs: number };
}

type Result = { readonly type: 'passed' } | { readonly type: 'failed' | 'slow' | 'unknown'; readonly reason: string };

function hasFailed({ conditions }: TestState): boolean {
  return conditions.some((condition) => !isInconclusive(condition));
}

/** Marks a condition as the result of an error, and not of a missing answer. Only the failover from a pool depends on that. */
function asRefused(condition: Fault): Fault {
  if (condition.kind !== 'pool-unwritable') return condition;
  return { ...condition, params: { ...condition.params, isRefused: 'true' } };
}

/** Runs the host's tests, each on its own, and turns their failures into the node's conditions. */
export class ConditionMonitor {
  readonly #options: ConditionMonitorOptions;
  readonly #rounds: Reconciler;
  readonly #file: string;
  #states: Map<string, TestState>;
  #isStopped = false;

  constructor(options: ConditionMonitorOptions) {
    const { clock, log } = options;
    this.#options = options;
    this.#file = join(options.runDirectory, 'conditions.json');
    // A test that hangs has no verdict before its deadline, so the previous agent's verdict holds until the test passes once.
    const inherited = readJsonIfValid<[string, Fault[]][]>(this.#file) ?? [];
    this.#states = new Map(inherited.map(([key, conditions]) => [key, { conditions, passes: passesMin - 1 }]));
    this.#rounds = new Reconciler({
      reconcile: () => this.#startRound(),
      onError: (err) => log.warn({ err }, 'cannot test the host'),
      periodMs: periodMs.usual,
      clock,
    });
  }

  get conditions(): Fault[] {
    return [...this.#states.values()].flatMap(({ conditions }) => conditions);
  }

  /** The last inconclusive result of each test that has had one in the past hour. */
  get inconclusiveTests(): Fault[] {
    const sinceMs = this.#options.clock.now() - rememberMs;
    return [...this.#states.values()].flatMap(({ lastInconclusive: last }) =>
      last !== undefined && last.atMs > sinceMs ? last.condition : [],
    );
  }

  /** Runs the tests now, and from then on periodically. Resolves when `conditions` has the verdicts of all but the slow ones. */
  async check(): Promise<void> {
    await this.#rounds.run().catch(() => undefined);
    const undecided = [...this.#states.values()].filter((state) => !hasFailed(state) || state.passes === passesMin - 1);
    await settlesWithin(this.#options.clock, Promise.all(undecided.map(async ({ running }) => running)), checkMsMax);
  }

  /** Runs the tests at once if `work` fails, so that a broken part is found when it breaks, and not up to a period later. */
  checkOnFailure<T>(work: Promise<T>): Promise<T> {
    void work.catch(() => this.check());
    return work;
  }

  /** Keeps the conditions as they are. It does not wait for a test that hangs. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#rounds.stop();
  }

  #startRound(): number | undefined {
    const before = this.conditions.length;
    const states = new Map<string, TestState>();
    for (const test of this.#options.hostTests()) {
      const state = this.#states.get(test.key) ?? { conditions: [], passes: 0 };
      states.set(test.key, state);
      state.running ??= this.#run(test, state)
        .catch((err: unknown) => this.#options.log.debug({ err, test: test.key }, 'a test of the host could not run'))
        .finally(() => (state.running = undefined));
    }
    this.#states = states;
    if (this.conditions.length !== before) this.#publish();
    return this.conditions.length > 0 || this.#options.hasFailover() ? periodMs.urgent : undefined;
  }

  async #run(test: HostTest, state: TestState): Promise<void> {
    let result = await this.#attempt(test, state);
    const isNew =
      (result.type === 'failed' && !hasFailed(state)) || (result.type === 'unknown' && state.conditions.length === 0);
    if (isNew) result = await sleep(this.#options.clock, confirmMs).then(() => this.#attempt(test, state));
    if (result.type === 'failed') return this.#fail(state, test.conditionsFor(result.reason).map(asRefused));
    if (result.type === 'passed') return this.#pass(test, state);
    // A late success shows that the test did not hang after all. It disproves no error, and neither does a test that could not run.
    const isDisproved = result.type === 'slow' && state.isOverdue === true;
    if (hasFailed(state) && !isDisproved) return result.type === 'slow' ? this.#pass(test, state) : undefined;
    state.passes = 0;
    const condition: Fault = { kind: 'test-inconclusive', params: { test: test.key, reason: result.reason } };
    state.lastInconclusive = { condition, atMs: this.#options.clock.now() };
    if (!state.conditions.some(isInconclusive)) this.#set(state, [condition]);
  }

  async #attempt(test: HostTest, state: TestState): Promise<Result> {
    const { clock } = this.#options;
    const startMs = clock.now();
    const answer = test.run().then(
      (reason): Result => (reason === undefined ? { type: 'passed' } : { type: 'failed', reason }),
      (error: unknown): Result => ({ type: 'unknown', reason: `could not run: ${toAppError(error).message}` }),
    );
    // Wait twice, because the first timer also ends if it was the agent that stalled, with the result yet to be read.
    const isInTime =
      (await settlesWithin(clock, answer, deadlineMs)) || (await settlesWithin(clock, answer, confirmMs));
    const extraMs = state.slowMs ?? 0;
    if (!isInTime && (extraMs === 0 || !(await settlesWithin(clock, answer, extraMs)))) {
      state.passes = 0;
      if (!hasFailed(state)) {
        this.#fail(state, test.conditionsFor(`no answer within ${Math.round((deadlineMs + extraMs) / 1000)}s`));
        state.isOverdue = true;
      }
    }
    const result = await answer;
    const isSlow = result.type === 'passed' && !isInTime;
    state.slowMs = isSlow ? Math.max(0, clock.now() - startMs) : 0;
    return isSlow ? { type: 'slow', reason: `passed, but took ${Math.round(state.slowMs / 1000)}s` } : result;
  }

  #pass(test: HostTest, state: TestState): void {
    state.passes += 1;
    if (state.conditions.length === 0 || state.passes < passesMin) return;
    this.#options.log.info({ test: test.key }, 'a test of the host passes again');
    this.#set(state, []);
  }

  #fail(state: TestState, conditions: readonly Fault[]): void {
    state.passes = 0;
    if ((hasFailed(state) && state.isOverdue !== true) || this.#isStopped) return;
    this.#set(state, conditions);
    // Test everything again, because disks often fail together.
    this.#rounds.markDirty();
  }

  #set(state: TestState, conditions: readonly Fault[]): void {
    if (this.#isStopped) return;
    state.conditions = conditions;
    state.isOverdue = false;
    if (conditions.length > 0)
      this.#options.log.warn({ reason: describeConditions(conditions) }, 'a test of the host does not pass');
    this.#publish();
  }

  #publish(): void {
    const failed = [...this.#states].filter(([, state]) => hasFailed(state));
    try {
      replaceFileSync(this.#file, JSON.stringify(failed.map(([key, { conditions }]) => [key, conditions])));
    } catch (err) {
      this.#options.log.warn({ err }, 'cannot save the conditions for the next agent');
    }
    this.#options.onChange();
  }
}
