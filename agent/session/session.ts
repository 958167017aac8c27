import { Reconciler, SilenceTimers, sleep, type Clock, type Log, type Random } from '../../proto/base/index.ts';
import type { AgentMessageInput } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { HelloInput } from '../../proto/gen/tallship/v1/Hello.ts';
import type { ManagerMessage } from '../../proto/gen/tallship/v1/ManagerMessage.ts';
import type { NetworkVersionInput } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import type { TaskStatusInput } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import {
  AppError,
  connect,
  toAppError,
  type Client,
  type ClientDuplex,
  type Credentials,
} from '../../proto/rpc/index.ts';
import { withGrpcFallback } from '../legacy/grpc-session.ts';
import { ReconnectPolicy } from './reconnect-policy.ts';

export type DispatcherClient = Client<'Dispatcher'>;

/** What the session needs of the rest of the agent. */
export interface SessionPorts {
  /** Returns the `host:port` of each known manager. It is called before every attempt to connect. */
  readonly managers: () => readonly string[];
  readonly credentials: () => Credentials;
  /** Adds direct node-to-node transfers to the client. Without it, all data goes through the leader's tunnels. */
  readonly transferPort?: { wrap(client: DispatcherClient): DispatcherClient };
  readonly hello: () => HelloInput;
  /** The description to send during a session. The default is that of `hello`. */
  readonly description?: () => HelloInput['description'];
  /** Network versions that are programmed in this host's kernel. */
  readonly acknowledged: () => readonly NetworkVersionInput[];
  /** Called for every message in order, after the check for lost assignments. An exception ends the session, and a new one starts. */
  readonly onMessage: (message: ManagerMessage, client: DispatcherClient) => void;
  /** Called when the leader accepts this node. All task statuses must then be reported again. */
  readonly onConnected: (client: DispatcherClient) => void;
  readonly onDisconnected?: () => void;
  /** Called when the leader rejects this node, because it was removed (`forbidden`) or another host has its identity (`nodeTaken`). */
  readonly onRefused: (error: AppError) => void;
  /** Called when the leader's history lacks what `hello` says that this node has seen. The session goes on looking for another leader. */
  readonly onLeaderBehind?: (error: AppError) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The session times out after this many heartbeat periods without a message. */
const missedHeartbeatsMax = 4;
/**
 * Task states that are reported only if the task is still in one of them after `transientDelayMs`, because each report costs a Raft write.
 */
const transientStates: ReadonlySet<unknown> = new Set(['ACCEPTED', 'PREPARING', 'TASK_READY']);
const transientDelayMs = 50;

/**
 * The agent's stream to the leader. It finds the leader through any manager and reconnects until stopped.
 * Containers do not depend on it.
 */
export class Session {
  readonly #ports: SessionPorts;
  readonly #reconnectPolicy: ReconnectPolicy;
  readonly #flusher: Reconciler;
  readonly #timers: SilenceTimers;
  readonly #stopped = new AbortController();
  /** Latest status per task that the leader has not been sent yet. */
  readonly #reports = new Map<string, TaskStatusInput>();
  #stream: ClientDuplex<AgentMessageInput, ManagerMessage> | undefined;
  #cancelDelayedFlush: (() => void) | undefined;
  #isDescriptionStale = false;
  #done: Promise<void> | undefined;

  constructor(ports: SessionPorts) {
    this.#ports = ports;
    this.#timers = new SilenceTimers(ports.clock);
    this.#reconnectPolicy = new ReconnectPolicy(ports.random);
    this.#flusher = new Reconciler({ reconcile: () => this.#flush(), onError: () => undefined, clock: ports.clock });
  }

  get connected(): boolean {
    return this.#stream !== undefined;
  }

  /** The window over which this cluster's agents reconnect; 0 in a small cluster. */
  get reconnectSpreadMs(): number {
    return this.#reconnectPolicy.spreadMs;
  }

  start(): void {
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#done;
    await this.#flusher.stop();
  }

  /**
   * Sends a task's status with the next batch. While there is no leader, the newest status of each task is kept. The `desiredState` is never
   * transient, because the leader waits for it.
   */
  report(taskId: string, status: TaskStatusInput, desiredState?: TaskStatusInput['state']): void {
    this.#reports.set(taskId, status);
    if (status.state === desiredState || !transientStates.has(status.state)) this.#flusher.markDirty();
    else this.#cancelDelayedFlush ??= this.#ports.clock.after(transientDelayMs, () => this.#flusher.markDirty());
  }

  /** Sends a message, or drops it if there is no session. Use it only for state that `onConnected` reports again in full. */
  send(message: AgentMessageInput): void {
    this.#stream?.write(message).catch(() => undefined);
  }

  /** Reports this host's network versions immediately: stopping a task elsewhere may wait for it. */
  acknowledge(): void {
    if (this.#stream !== undefined) void this.#sendHeartbeat(this.#stream);
  }

  /** Sends the node's description again, ahead of every task status reported after this call. */
  reportDescription(): void {
    this.#isDescriptionStale = true;
    this.#flusher.markDirty();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    const { clock } = this.#ports;
    let leader: string | undefined;
    let failed: string | undefined;
    for (let attempt = 0; !signal.aborted; attempt++) {
      const managers = this.#ports.managers();
      // Skip the manager that has just failed. If its host is off, dialling it takes longer than a new leader waits for this node.
      if (managers[attempt % managers.length] === failed) attempt++;
      const address = leader ?? managers[attempt % Math.max(managers.length, 1)];
      const startedAtMs = clock.now();
      const error =
        address &&
        (await withGrpcFallback((isDirect) => this.#runSession(address, isDirect)).catch((reason: unknown) => reason));
      if (signal.aborted) return;
      const { code, reason } = toAppError(error);
      if (code === 'forbidden' || reason === 'nodeTaken') this.#ports.onRefused(toAppError(error));
      if (reason === 'historyBehind') this.#ports.onLeaderBehind?.(toAppError(error));
      this.#ports.log[code === 'conflict' ? 'info' : 'debug']({ address, err: error }, 'session ended');
      const next = this.#reconnectPolicy.next({ address, error, lastedMs: clock.now() - startedAtMs });
      leader = next.address;
      failed = address;
      await sleep(clock, next.delayMs, signal).catch(() => undefined);
    }
  }

  async #runSession(address: string, isDirect: boolean): Promise<void> {
    const plain = connect('Dispatcher', { address, credentials: this.#ports.credentials(), isDirect });
    const client = this.#ports.transferPort?.wrap(plain) ?? plain;
    const ended = new AbortController();
    const stream = client.session({ signal: AbortSignal.any([ended.signal, this.#stopped.signal]) });
    let timeoutMs = this.#reconnectPolicy.welcomeTimeoutMs;
    let cancelTimeout = this.#timers.timeout(timeoutMs, () => ended.abort());
    let cancelHeartbeat: (() => void) | undefined;
    const scheduleHeartbeat = (periodMs: number): void => {
      cancelHeartbeat?.();
      const beat = (): void => {
        scheduleHeartbeat(periodMs);
        void this.#sendHeartbeat(stream);
      };
      cancelHeartbeat = this.#timers.sample(periodMs, beat, 'poll');
    };
    let sequence = 0;
    try {
      await stream.write({ hello: this.#ports.hello() });
      for await (const message of stream) {
        const periodMs = message.heartbeatPeriodMs ?? message.welcome?.heartbeatPeriodMs;
        if (periodMs !== undefined) {
          timeoutMs = periodMs * missedHeartbeatsMax;
          // Send a heartbeat now, so that restarting the interval does not skip one.
          this.acknowledge();
          scheduleHeartbeat(periodMs);
        }
        cancelTimeout();
        cancelTimeout = this.#timers.timeout(timeoutMs, () => ended.abort());
        if (message.welcome !== undefined) {
          this.#stream = stream;
          this.#reconnectPolicy.connected();
          this.#ports.onConnected(client);
          this.#flusher.markDirty();
        }
        if (message.assignments !== undefined) {
          if (!message.assignments.complete && message.assignments.sequence !== sequence + 1) {
            throw new AppError(
              'unavailable',
              `assignments ${sequence + 1} to ${message.assignments.sequence} were lost`,
            );
          }
          sequence = message.assignments.sequence;
        }
        this.#reconnectPolicy.spreadMs = message.reconnectSpreadMs ?? this.#reconnectPolicy.spreadMs;
        this.#ports.onMessage(message, client);
      }
      throw new AppError('unavailable', `manager ${address} ended the session`);
    } finally {
      this.#stream = undefined;
      this.#ports.onDisconnected?.();
      cancelHeartbeat?.();
      cancelTimeout();
      stream.cancel();
      client.close();
    }
  }

  async #sendHeartbeat(stream: ClientDuplex<AgentMessageInput, ManagerMessage>): Promise<void> {
    // Ignore a failed write, because it also ends the stream's messages, and with them the session.
    await stream.write({ heartbeat: { networks: [...this.#ports.acknowledged()] } }).catch(() => undefined);
  }

  /**
   * Sends the changed description and the pending task statuses. A failed write ends the session, and the next session reports all statuses
   * again.
   */
  async #flush(): Promise<void> {
    this.#cancelDelayedFlush?.();
    this.#cancelDelayedFlush = undefined;
    const stream = this.#stream;
    if (stream === undefined) return;
    while (this.#isDescriptionStale) {
      this.#isDescriptionStale = false;
      await stream.write({ description: this.#ports.description?.() ?? this.#ports.hello().description ?? {} });
    }
    if (this.#stream !== stream) return;
    const reports = [...this.#reports].map(([taskId, status]) => ({ taskId, status }));
    this.#reports.clear();
    if (reports.length > 0) await stream.write({ reports });
  }
}
