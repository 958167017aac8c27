import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../proto/base/index.ts';
import type { AgentMessageInput } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { HelloInput } from '../../proto/gen/tallship/v1/Hello.ts';
import type { ManagerMessage } from '../../proto/gen/tallship/v1/ManagerMessage.ts';
import type { NetworkVersionInput } from '../../proto/gen/tallship/v1/NetworkVersion.ts';
import type { TaskStatusInput } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import { AppError, connect, type Client, type ClientDuplex, type Credentials } from '../../proto/rpc/index.ts';
import { ReconnectPolicy } from './reconnect-policy.ts';

export type DispatcherClient = Client<'Dispatcher'>;

/** What the session needs of the rest of the agent. */
export interface SessionPorts {
  /** Managers known now, `host:port`; asked again before every attempt. */
  readonly managers: () => readonly string[];
  readonly credentials: () => Credentials;
  readonly hello: () => HelloInput;
  /** Network versions that are programmed in this host's kernel. */
  readonly acknowledged: () => readonly NetworkVersionInput[];
  /** Called for every message in order, after the gap check; a throw ends the session and begins a new one. */
  readonly onMessage: (message: ManagerMessage, client: DispatcherClient) => void;
  /** The leader accepted this node: all statuses have to be told again. */
  readonly onConnected: (client: DispatcherClient) => void;
  readonly onDisconnected?: () => void;
  /** No manager wants this node any more: its certificate is not known or its node was removed. */
  readonly onRefused: (error: AppError) => void;
  readonly log: Log;
}

/** The leader is taken for gone after as many heartbeat periods without any message. */
const silentPeriodsMax = 4;
/** Each reported state is a Raft write. These are sent only if the task is still in one of them after the delay. */
const transientStates: ReadonlySet<unknown> = new Set(['ACCEPTED', 'PREPARING', 'TASK_READY']);
const transientDelayMs = 50;

/**
 * The agent's standing conversation with the leader. It looks for the leader by itself, through any manager, for as long as it runs;
 * containers do not depend on it.
 */
export class Session {
  readonly #ports: SessionPorts;
  readonly #reconnect = new ReconnectPolicy(Math.random);
  readonly #stopped = new AbortController();
  /** Latest status per task that the leader has not been sent yet. */
  readonly #reports = new Map<string, TaskStatusInput>();
  #stream: ClientDuplex<AgentMessageInput, ManagerMessage> | undefined;
  #flushing = false;
  #delayedFlush: NodeJS.Timeout | undefined;
  #isDescriptionStale = false;
  #done: Promise<void> | undefined;

  constructor(ports: SessionPorts) {
    this.#ports = ports;
  }

  get connected(): boolean {
    return this.#stream !== undefined;
  }

  /** The window over which this cluster's agents reconnect; 0 in a small cluster. */
  get reconnectSpreadMs(): number {
    return this.#reconnect.spreadMs;
  }

  start(): void {
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#done;
  }

  /** Sends the status with the next batch. While there is no leader it is kept: the newest per task. */
  report(taskId: string, status: TaskStatusInput): void {
    this.#reports.set(taskId, status);
    if (!transientStates.has(status.state)) void this.#flush();
    else this.#delayedFlush ??= setTimeout(() => void this.#flush(), transientDelayMs).unref();
  }

  /** Sends a message if connected. For state that `onConnected` reports in full. */
  send(message: AgentMessageInput): void {
    this.#stream?.write(message).catch(() => undefined);
  }

  /** Tells at once which network versions this host has: stopping a task elsewhere may wait for it. */
  acknowledge(): void {
    if (this.#stream !== undefined) void this.#beat(this.#stream);
  }

  /** Sends the node's description again, ahead of every task status reported after this call. */
  reportDescription(): void {
    this.#isDescriptionStale = true;
    void this.#flush();
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped;
    let leader: string | undefined;
    for (let attempt = 0; !signal.aborted; attempt++) {
      const managers = this.#ports.managers();
      const address = leader ?? managers[attempt % Math.max(managers.length, 1)];
      const began = Date.now();
      const error = address && (await this.#converse(address).catch((reason: unknown) => reason));
      if (signal.aborted) return;
      if (error instanceof AppError && error.code === 'forbidden') this.#ports.onRefused(error);
      this.#ports.log.debug({ address, err: error }, 'session ended');
      const next = this.#reconnect.next({ address, error, lastedMs: Date.now() - began });
      leader = next.address;
      await sleep(next.delayMs, undefined, { signal }).catch(() => undefined);
    }
  }

  async #converse(address: string): Promise<void> {
    try {
      await this.#runSession(address, true);
    } catch (error) {
      // An older manager serves sessions only over gRPC.
      if (!(error instanceof AppError) || error.code !== 'unsupported') throw error;
      await this.#runSession(address, false);
    }
  }

  async #runSession(address: string, isDirect: boolean): Promise<void> {
    const client = connect('Dispatcher', { address, credentials: this.#ports.credentials(), isDirect });
    const ended = new AbortController();
    const stream = client.session({ signal: AbortSignal.any([ended.signal, this.#stopped.signal]) });
    const silence = new Deadline(this.#reconnect.welcomeTimeoutMs, () => ended.abort());
    let heartbeat: NodeJS.Timeout | undefined;
    let sequence = 0;
    try {
      await stream.write({ hello: this.#ports.hello() });
      for await (const message of stream) {
        silence.restart();
        const periodMs = message.heartbeatPeriodMs ?? message.welcome?.heartbeatPeriodMs;
        if (periodMs !== undefined) {
          silence.restart(periodMs * silentPeriodsMax);
          // Restarting the interval must not skip a heartbeat.
          this.acknowledge();
          clearInterval(heartbeat);
          heartbeat = setInterval(() => void this.#beat(stream), periodMs);
        }
        if (message.welcome !== undefined) {
          this.#stream = stream;
          this.#reconnect.connected();
          this.#ports.onConnected(client);
          void this.#flush();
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
        this.#reconnect.spreadMs = message.reconnectSpreadMs ?? this.#reconnect.spreadMs;
        this.#ports.onMessage(message, client);
      }
      throw new AppError('unavailable', `manager ${address} ended the session`);
    } finally {
      this.#stream = undefined;
      this.#ports.onDisconnected?.();
      clearInterval(heartbeat);
      silence.cancel();
      stream.cancel();
      client.close();
    }
  }

  async #beat(stream: ClientDuplex<AgentMessageInput, ManagerMessage>): Promise<void> {
    // A failed write shows as the end of the stream's messages.
    await stream.write({ heartbeat: { networks: [...this.#ports.acknowledged()] } }).catch(() => undefined);
  }

  /** One batch at a time: what changes while it is written goes with the next. */
  async #flush(): Promise<void> {
    clearTimeout(this.#delayedFlush);
    this.#delayedFlush = undefined;
    const stream = this.#stream;
    if (this.#flushing || stream === undefined) return;
    this.#flushing = true;
    try {
      // Statuses of one burst travel together.
      await Promise.resolve();
      while ((this.#isDescriptionStale || this.#reports.size > 0) && this.#stream === stream) {
        if (this.#isDescriptionStale) {
          this.#isDescriptionStale = false;
          await stream.write({ description: this.#ports.hello().description ?? {} });
          continue;
        }
        const batch = [...this.#reports];
        this.#reports.clear();
        await stream.write({ reports: batch.map(([taskId, status]) => ({ taskId, status })) });
      }
    } catch {
      // The session is over; the next one begins with all statuses.
    } finally {
      this.#flushing = false;
    }
  }
}

class Deadline {
  #periodMs: number;
  readonly #expired: () => void;
  #timer: NodeJS.Timeout;

  constructor(periodMs: number, expired: () => void) {
    this.#periodMs = periodMs;
    this.#expired = expired;
    this.#timer = setTimeout(expired, periodMs);
  }

  restart(periodMs = this.#periodMs): void {
    if (periodMs === this.#periodMs) {
      this.#timer.refresh();
      return;
    }
    this.#periodMs = periodMs;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#expired, periodMs);
  }

  cancel(): void {
    clearTimeout(this.#timer);
  }
}
