import { statfs } from 'node:fs/promises';
import {
  AckPolicy,
  connect,
  DeliverPolicy,
  DiscardPolicy,
  Events,
  nanos,
  NatsError,
  type ConsumerMessages,
  type JetStreamManager,
  type JsMsg,
  type NatsConnection,
} from 'nats';
import { backoffMs, newId, Reconciler, sleep, untilAborted, type Clock, type Log } from '../../proto/base/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { deleteEventStream } from '../legacy/event-stream.ts';
import { historyUser } from './server-config.ts';
import { streams, type StreamName } from './streams.ts';

export interface HistoryOptions {
  readonly directory: string;
  readonly port: number;
  readonly password: string;
  readonly clock: Clock;
  readonly log: Log;
}

export interface ReadOptions {
  readonly sinceMs?: number;
  readonly follow?: boolean;
  readonly signal?: AbortSignal;
}

const messagesPerPull = 200;
const reconnectWaitMs = 250;
const readerPauseMsMax = 3600_000;
const openTimeoutMs = 5000;
/** The backoff for reading a published message back to confirm that it was stored: twelve reads over about four seconds. */
const readBack = { firstMs: 1, maxMs: 2048, attempts: 12 };
const retryMs = 2000;
/**
 * The free disk space required to store logs. With less, logs stay on their nodes, because a failed write would also make the stored logs
 * unreadable.
 */
const freeBytesMin = 4 * 1024 * 1024;
/**
 * The largest message that is published. This is the default `max_payload` of the NATS server that agents use; the history server accepts
 * more.
 */
const publishBytesMax = 1024 * 1024;
const noMessageFound = 10037;

/**
 * This manager's connection to its history server: the local NATS server that stores logs and forwards the messages that the manager
 * publishes.
 */
export class History {
  /** A random ID that changes at every reconnect, because the history server may then have lost its latest writes. */
  epoch = newId();
  readonly #options: HistoryOptions;
  readonly #opened = Promise.withResolvers<NatsConnection>();
  readonly #reconciler: Reconciler;
  #connection: NatsConnection | undefined;
  /** The JetStream management client. It is set only while the server is connected and its streams exist. */
  #manager: JetStreamManager | undefined;
  #connected = new AbortController();
  /** The streams whose latest message the server has not stored, although it kept answering. */
  readonly #refusingStreams = new Set<StreamName>();
  #closed = false;

  constructor(options: HistoryOptions) {
    this.#options = options;
    this.#reconciler = new Reconciler({
      reconcile: () => this.#reconcile(),
      clock: options.clock,
      backoff: { firstMs: retryMs, maxMs: retryMs },
      onError: (error) => options.log.warn({ err: error }, 'log and event history is unavailable'),
    });
    this.#open().catch((error: unknown) => {
      if (!this.#closed) options.log.warn({ err: error }, 'the event bus is unreachable; continuing without it');
    });
  }

  /** Publishes a message. The message is dropped if there is no connection or it is too large. */
  publish(subject: string, data: Uint8Array): void {
    if (this.#connection?.isClosed() === false && data.length <= publishBytesMax)
      this.#connection.publish(subject, data);
  }

  /** Subscribes to a subject. The subscription survives reconnects, but messages published while there is no connection are lost. */
  subscribe(subject: string, listener: (subject: string, data: Uint8Array) => void): void {
    void this.#opened.promise.then((connection) =>
      connection.subscribe(subject, { callback: (error, message) => error ?? listener(message.subject, message.data) }),
    );
  }

  /**
   * Publishes a message and resolves once it is stored. Like `last` and `read`, throws `unavailable` while the server is down. Storage is
   * confirmed by reading the message back. JetStream's acknowledgements are disabled, because a worker could set a reply subject to send
   * one to a subject that the worker may not publish to.
   */
  async append(stream: StreamName, subject: string, data: Buffer): Promise<void> {
    if (this.#manager === undefined || this.#closed) throw unavailable();
    const { epoch } = this;
    this.#connection?.publish(subject, data);
    for (let attempt = 0; attempt < readBack.attempts; attempt += 1) {
      await sleep(this.#options.clock, backoffMs(readBack, attempt));
      if (data.equals((await this.last(stream, subject)) ?? new Uint8Array()))
        return void this.#refusingStreams.delete(stream);
    }
    if (epoch === this.epoch) this.#refusingStreams.add(stream);
    throw unavailable();
  }

  async last(stream: StreamName, subject: string): Promise<Uint8Array | undefined> {
    try {
      return (await this.#ready.streams.getMessage(stream, { last_by_subj: subject })).data;
    } catch (error) {
      if (error instanceof NatsError && error.api_error?.err_code === noMessageFound) return undefined;
      throw unavailable(error);
    }
  }

  /**
   * Throws if JetStream does not work although the disk has space. Only a restart recovers from a write that has found the disk full: older
   * servers then disable JetStream, and newer ones refuse further writes to that stream.
   */
  async check(): Promise<void> {
    try {
      await this.#reconciler.run();
    } catch (error) {
      if (await this.hasSpace()) throw error;
    }
  }

  async hasSpace(): Promise<boolean> {
    const space = await statfs(this.#options.directory).catch(() => undefined);
    return space === undefined || space.bavail * space.bsize >= freeBytesMin;
  }

  /**
   * Yields a subject's stored messages, oldest first, and then a single `undefined` to mark their end. With `follow`, it then yields new
   * messages until the signal aborts.
   */
  async *read(stream: StreamName, subject: string, options: ReadOptions): AsyncGenerator<JsMsg | undefined> {
    const signal = AbortSignal.any([this.#connected.signal, ...(options.signal === undefined ? [] : [options.signal])]);
    const opened = this.#consume(stream, subject, options.sinceMs ?? 0);
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(openTimeoutMs)]);
    const { messages, pending, close } = await untilAborted(opened, deadline).catch((error: unknown) => {
      opened.then((late) => late.close()).catch(() => undefined);
      throw unavailable(error);
    });
    const stop = (): void => messages.stop();
    signal.addEventListener('abort', stop, { once: true });
    try {
      for await (const message of markEndOfStored(messages, pending)) {
        yield message;
        if (message === undefined && options.follow !== true) return;
      }
      if (options.signal?.aborted !== true) throw unavailable();
    } catch (error) {
      throw unavailable(error);
    } finally {
      signal.removeEventListener('abort', stop);
      close();
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    // Do not wait for the reconciler to stop, because its health check may be blocked on the server.
    void this.#reconciler.stop();
    this.#connected.abort();
    await this.#connection?.close();
  }

  get #ready(): JetStreamManager {
    if (this.#manager === undefined) throw unavailable();
    return this.#manager;
  }

  /**
   * Opens a pull consumer for a subject. The NATS client's ordered consumer is avoided, because it retries for 15 minutes on a closed
   * connection and reads ahead without a limit.
   */
  async #consume(
    stream: StreamName,
    subject: string,
    sinceMs: number,
  ): Promise<{ messages: ConsumerMessages; pending: number; close: () => void }> {
    const manager = this.#ready;
    const info = await manager.consumers.add(stream, {
      name: newId(),
      filter_subject: subject,
      deliver_policy: DeliverPolicy.StartTime,
      opt_start_time: new Date(sinceMs).toISOString(),
      ack_policy: AckPolicy.None,
      mem_storage: true,
      inactive_threshold: nanos(readerPauseMsMax),
    });
    const consumer = manager.jetstream().consumers.getPullConsumerFor(info);
    const messages = await consumer.consume({ max_messages: messagesPerPull, abort_on_missing_resource: true });
    const close = (): void => {
      messages.stop();
      consumer.delete().catch(() => undefined);
    };
    return { messages, pending: info.num_pending, close };
  }

  async #open(): Promise<void> {
    const connection = await connect({
      servers: `127.0.0.1:${this.#options.port}`,
      user: historyUser,
      pass: this.#options.password,
      maxReconnectAttempts: -1,
      reconnectDelayHandler: () => {
        // Throwing here is the only way to stop a NATS client that is still waiting for its first connection.
        if (this.#closed) throw unavailable();
        return reconnectWaitMs;
      },
      waitOnFirstConnect: true,
      ignoreClusterUpdates: true,
      // Keep retrying after an authentication error, because the previous manager process's server, with its old password, may briefly
      // still answer.
      ignoreAuthErrorAbort: true,
    });
    if (this.#closed) return connection.close();
    this.#connection = connection;
    this.#opened.resolve(connection);
    this.#reconciler.markDirty();
    for await (const { type } of connection.status()) {
      if (type === Events.Disconnect) {
        this.#manager = undefined;
        this.#connected.abort();
      } else if (type === Events.Reconnect) {
        this.#connected = new AbortController();
        this.#refusingStreams.clear();
        this.epoch = newId();
        this.#reconciler.markDirty();
      }
    }
  }

  /** Creates the streams if they are missing, and throws unless JetStream answers and stores messages. */
  async #reconcile(): Promise<void> {
    if (this.#connection === undefined || this.#connected.signal.aborted) return;
    if (this.#manager === undefined) this.#manager = await this.#createStreams(this.#connection);
    else await this.#manager.getAccountInfo();
    if (this.#refusingStreams.size > 0)
      throw new AppError('unavailable', `nats-server stores nothing in ${[...this.#refusingStreams].join(', ')}`);
  }

  /**
   * Creates or updates the JetStream streams. This runs after every connect, because the disk may have been replaced or written by an
   * earlier release.
   */
  async #createStreams(connection: NatsConnection): Promise<JetStreamManager> {
    const manager = await connection.jetstreamManager();
    await deleteEventStream(manager);
    for (const [name, limits] of Object.entries(streams)) {
      const config = { ...limits, discard: DiscardPolicy.Old, no_ack: true };
      await manager.streams.add({ name, ...config }).catch(() => manager.streams.update(name, config));
    }
    return manager;
  }
}

/**
 * Passes messages through and yields `undefined` after the last of the `stored` messages. It counts messages in addition to using the
 * server's pending count, so that a reader that is slower than the writers still reaches the marker.
 */
async function* markEndOfStored(messages: AsyncIterable<JsMsg>, stored: number): AsyncGenerator<JsMsg | undefined> {
  let left = stored;
  if (left === 0) yield undefined;
  for await (const message of messages) {
    yield message;
    if (left === 0) continue;
    left = Math.min(left - 1, message.info.pending);
    if (left === 0) yield undefined;
  }
}

function unavailable(cause?: unknown): AppError {
  return new AppError(
    'unavailable',
    "service logs are unavailable: the manager's event bus is restarting or its disk is full; try again shortly",
    cause,
  );
}
