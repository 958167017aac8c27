import { hostname } from 'node:os';
import { Reconciler, type Clock } from '../../../proto/base/index.ts';
import { retry } from '../../../proto/base/retry.ts';
import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import { fieldOfKind, type KnownKind, type ObjectOfKind } from '../../../proto/model/index.ts';
import { AppError, connect, type Client } from '../../../proto/rpc/index.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { currentActor } from '../actor.ts';
import { Mirror, type Wanted } from './mirror.ts';
import { nounOf, type Narrow, type Objects } from './objects.ts';

/** This host's membership in a cluster. */
export interface SwarmMember {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly role: 'worker' | 'manager' | 'operator';
  readonly advertiseAddress: string;
  /** `host:port` of all managers known so far. */
  readonly managers: readonly string[];
}

export interface ClusterOptions {
  /** Returns this host's membership, or undefined if it is not in a cluster. */
  readonly member: () => SwarmMember | undefined;
  /** Returns the message that explains why the node is locked, or undefined if it is not locked. */
  readonly lockReason?: () => string | undefined;
  readonly conditions?: () => readonly Fault[];
  readonly inconclusiveTests?: () => readonly Fault[];
  readonly clock: Clock;
  /** The socket of this host's manager. */
  readonly managerSocket: string;
}

const answerTimeoutMs = 30_000;
const startTimeoutMs = 20_000;
const startPollMs = 200;

export interface TimeoutOptions {
  readonly timeoutMs?: number;
}

/** Docker's messages for hosts that cannot serve cluster requests. */
const refusals = {
  outside:
    'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.',
  starting: 'This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.',
  leaderless:
    "The swarm does not have a leader. It's possible that too few managers are online. Make sure more than half of the managers are online.",
  worker:
    "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.",
} as const;

/** The name under which the managers know the caller of the current request. */
export function clusterActor(): string {
  return currentActor() || `docker-api@${hostname()}`;
}

/** Reads and changes the cluster through this host's own manager. On a host without a manager, the methods throw Docker's 503 error. */
export class Cluster {
  readonly clock: Clock;
  readonly #options: ClusterOptions;
  #client: Client<'Control'> | undefined;
  #mirror: Mirror | undefined;

  constructor(options: ClusterOptions) {
    this.clock = options.clock;
    this.#options = options;
  }

  get member(): SwarmMember | undefined {
    return this.#options.member();
  }

  get lockReason(): string | undefined {
    return this.#options.lockReason?.();
  }

  get conditions(): readonly Fault[] {
    return this.#options.conditions?.() ?? [];
  }

  get inconclusiveTests(): readonly Fault[] {
    return this.#options.inconclusiveTests?.() ?? [];
  }

  get control(): Client<'Control'> {
    if (this.member === undefined) throw new AppError('unavailable', this.lockReason ?? refusals.outside);
    if (this.member.role !== 'manager') throw new AppError('unavailable', refusals.worker);
    this.#client ??= connect('Control', {
      address: `unix:${this.#options.managerSocket}`,
      // Use direct RPC calls instead of gRPC. The manager always supports them, because the agent starts it and both have the same version.
      isDirect: true,
      actor: clusterActor,
    });
    return this.#client;
  }

  close(): void {
    this.#mirror?.close();
    this.#mirror = undefined;
    this.#client?.close();
    this.#client = undefined;
  }

  /**
   * Runs `watch`, and runs it again `pauseMs` after each end or failure. A new watch catches up on missed changes itself. Aborting `signal`
   * stops this and closes the client.
   */
  keepWatching(pauseMs: number, signal: AbortSignal, watch: (member: SwarmMember | undefined) => Promise<void>): void {
    const reconciler = new Reconciler({
      reconcile: () => watch(this.member),
      clock: this.clock,
      periodMs: pauseMs,
      backoff: { firstMs: pauseMs, maxMs: pauseMs },
      // Ignore errors, because a watch fails at every election and manager restart.
      onError: () => undefined,
    });
    signal.addEventListener('abort', () => void reconciler.stop().then(() => this.close()), { once: true });
    if (!signal.aborted) reconciler.markDirty();
  }

  /**
   * Reads the objects of the wanted kinds, including every change that completed before the call. Waits for a manager that is starting, or
   * for an election. Later reads modify the result, so use it before the next `await`.
   */
  async read(wanted: Wanted, { timeoutMs = answerTimeoutMs }: TimeoutOptions = {}): Promise<Objects> {
    // Measure the deadline with a timer, because the wall clock may be stepped during the wait.
    let isOverdue = false;
    const cancelTimer = this.clock.after(Math.min(timeoutMs, startTimeoutMs), () => (isOverdue = true));
    const isAwaited = (error: unknown): error is AppError =>
      this.member?.role === 'manager' && error instanceof AppError && error.code === 'unavailable';
    const isRetryable = (error: unknown): boolean => isAwaited(error) && !isOverdue;
    try {
      return await retry({ clock: this.clock, attemptsMax: Infinity, delayMs: startPollMs, isRetryable }, () => {
        const { control } = this;
        this.#mirror ??= new Mirror(control, this.clock);
        return this.#mirror.read(wanted, timeoutMs);
      });
    } catch (error) {
      if (!isAwaited(error)) throw error;
      throw new AppError('unavailable', error.reason === 'noLeader' ? refusals.leaderless : refusals.starting, error);
    } finally {
      cancelTimer();
    }
  }

  /**
   * Waits until the manager can serve reads. Call this before validating a change, so that a missing manager is reported before any
   * validation error.
   */
  async ready(): Promise<void> {
    await this.read({ kinds: [] });
  }

  async list<K extends KnownKind>(kind: K, narrow: Narrow = {}, options?: TimeoutOptions): Promise<ObjectOfKind[K][]> {
    return (await this.read({ kinds: [kind] }, options)).select(kind, narrow);
  }

  /** Finds an object by ID, name or ID prefix. */
  async find<K extends KnownKind>(kind: K, reference: string, options?: TimeoutOptions): Promise<ObjectOfKind[K]> {
    return (await this.read({ kinds: [kind] }, options)).find(kind, reference);
  }

  /**
   * Applies one change and returns the resulting object. `name` is for error messages. Call it only after a read in the same request,
   * because the leader relies on that read to have confirmed that it still has a quorum.
   */
  async change<K extends KnownKind>(kind: K, name: string, change: ChangeInput): Promise<ObjectOfKind[K]> {
    return (await this.changeWithWarnings(kind, name, change)).object;
  }

  /** Like `change`, but also returns the manager's warnings. They are null if there are none, as in Docker's `Warnings`. */
  async changeWithWarnings<K extends KnownKind>(
    kind: K,
    name: string,
    change: ChangeInput,
  ): Promise<{ object: ObjectOfKind[K]; warnings: string[] | null }> {
    const call = this.control.change(
      { changes: [change], readTerm: this.#mirror?.term ?? 0 },
      { timeoutMs: answerTimeoutMs },
    );
    const { objects, warnings } = await call.catch((error: unknown) => {
      throw toDocker(error, kind, name);
    });
    const object = objects[0]?.[fieldOfKind[kind]];
    if (object === undefined) throw new AppError('internal', `the manager returned no result for ${name}`);
    return { object: object as ObjectOfKind[K], warnings: warnings.length === 0 ? null : warnings };
  }
}

/** Translates an error to the code and, where clients match it, the text that Docker's managers send. */
function toDocker(error: unknown, kind: KnownKind, name: string): unknown {
  if (!(error instanceof AppError)) return error;
  const say = (code: AppError['code'], grpc: string, text: string): AppError =>
    new AppError(code, `rpc error: code = ${grpc} desc = ${text}`, error);
  switch (error.code) {
    case 'alreadyExists':
      if (error.reason === 'portTaken') return say('invalid', 'InvalidArgument', error.message);
      return say(
        'alreadyExists',
        'AlreadyExists',
        error.reason === 'nameTaken' ? describeTaken(kind, name) : error.message,
      );
    case 'conflict':
      return say('internal', 'Unknown', 'update out of sequence');
    case 'failedPrecondition':
      return say('invalid', 'FailedPrecondition', error.message);
    case 'invalid':
      return say('invalid', 'InvalidArgument', error.message);
    default:
      return error;
  }
}

function describeTaken(kind: KnownKind, name: string): string {
  if (kind === 'SERVICE') return `name conflicts with an existing object: service ${name} already exists`;
  if (kind === 'NETWORK') return `network with name ${name} already exists`;
  return `${nounOf(kind)} ${name} already exists`;
}
