import {
  connect,
  DeliverPolicy,
  DiscardPolicy,
  nanos,
  type ConsumerMessages,
  type JsMsg,
  type NatsConnection,
} from 'nats';
import { untilAborted, type Log } from '../../proto/base/index.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { historyBytesMax, historyUser } from './server-config.ts';

export interface HistoryOptions {
  readonly port: number;
  readonly password: string;
  readonly log: Log;
}

const streams = [
  { name: 'LOGS', subjects: ['ts.log.>'], max_bytes: historyBytesMax.logs },
  { name: 'EVENTS', subjects: ['ts.event.>'], max_bytes: historyBytesMax.events },
] as const;
const messagesPerPull = 500;
const ageMax = nanos(30 * 24 * 3600_000);
const reconnectWaitMs = 250;
const openTimeoutMs = 5000;

/** This manager's connection to its own server, for what is kept there and for all that it publishes. */
export class History {
  readonly #log: Log;
  readonly #opening: Promise<void>;
  #connection: NatsConnection | undefined;
  #closed = false;

  constructor({ port, password, log }: HistoryOptions) {
    this.#log = log;
    this.#opening = this.#open(port, password).catch((error: unknown) =>
      log.warn({ err: error }, 'the event bus is unreachable; continuing without it'),
    );
  }

  /** Drops the message while there is no connection, and one that the server would not take. */
  publish(subject: string, data: Uint8Array): void {
    const connection = this.#connection;
    if (connection === undefined || connection.isClosed() || data.length > (connection.info?.max_payload ?? 0)) return;
    connection.publish(subject, data);
  }

  /**
   * Kept messages of a subject since a time, oldest first; then, with `follow`, new ones until the signal is aborted. `isLast` marks the
   * newest of those that were kept. Throws `unavailable` while the bus does not run.
   */
  async *read(
    subject: string,
    options: { sinceMs: number; follow: boolean; signal: AbortSignal },
  ): AsyncGenerator<{ message: JsMsg; isLast: boolean }> {
    // The client would go on trying for minutes.
    const patience = AbortSignal.any([options.signal, AbortSignal.timeout(openTimeoutMs)]);
    const opened = this.#consume(subject, options.sinceMs);
    const { messages, pending } = await untilAborted(opened, patience).catch((error: unknown) => {
      opened.then((late) => late.messages.stop()).catch(() => undefined);
      throw unavailable(error);
    });
    const stop = (): void => messages.stop();
    options.signal.addEventListener('abort', stop, { once: true });
    try {
      let isHistory = pending > 0;
      if (options.signal.aborted || (!isHistory && !options.follow)) return;
      for await (const message of messages) {
        const isLast = isHistory && message.info.pending === 0;
        yield { message, isLast };
        if (isLast && !options.follow) return;
        if (isLast) isHistory = false;
      }
    } finally {
      options.signal.removeEventListener('abort', stop);
      messages.stop();
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#connection?.close();
    // An attempt that is under way closes itself.
    void this.#opening;
  }

  async #consume(subject: string, sinceMs: number): Promise<{ messages: ConsumerMessages; pending: number }> {
    const connection = this.#connection;
    if (connection === undefined || connection.isClosed()) throw unavailable();
    const consumer = await connection.jetstream().consumers.get('LOGS', {
      filterSubjects: subject,
      deliver_policy: DeliverPolicy.StartTime,
      opt_start_time: new Date(sinceMs).toISOString(),
    });
    const { num_pending: pending } = await consumer.info();
    return { messages: await consumer.consume({ max_messages: messagesPerPull }), pending };
  }

  async #open(port: number, pass: string): Promise<void> {
    const connection = await connect({
      servers: `127.0.0.1:${port}`,
      user: historyUser,
      pass,
      maxReconnectAttempts: -1,
      reconnectTimeWait: reconnectWaitMs,
      waitOnFirstConnect: true,
      ignoreClusterUpdates: true,
      // A server of the manager before may answer for a moment.
      ignoreAuthErrorAbort: true,
    });
    if (this.#closed) return connection.close();
    this.#connection = connection;
    await this.#prepare(connection);
    for await (const status of connection.status()) {
      if (String(status.type) === 'reconnect') await this.#prepare(connection);
    }
  }

  /** The streams exist after the first start; they are asked for again in case the disk was replaced. */
  async #prepare(connection: NatsConnection): Promise<void> {
    try {
      const manager = await connection.jetstreamManager();
      for (const { name, subjects, max_bytes } of streams) {
        const config = {
          subjects: [...subjects],
          max_bytes,
          max_age: ageMax,
          discard: DiscardPolicy.Old,
          no_ack: true,
        };
        await manager.streams.add({ name, ...config }).catch(() => manager.streams.update(name, config));
      }
    } catch (error) {
      this.#log.warn({ err: error }, 'log and event history is temporarily unavailable');
    }
  }
}

function unavailable(cause?: unknown): AppError {
  return new AppError(
    'unavailable',
    'container logs are unavailable while the event bus is down; it is restarting, try again shortly',
    cause,
  );
}
