import { request as httpRequest, type IncomingMessage } from 'node:http';
import { connect as connectSocket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Duplex, Readable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { actorHeader } from '../../proto/rpc/rights/actor.ts';
import { AppError, errorCodes, type ErrorCode } from '../../proto/rpc/error.ts';
import type { Io } from '../base/io.ts';
import { requireAccess, settingsOf } from './settings.ts';

export type Query = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

export interface EngineRequest {
  readonly query?: Query;
  /** A request body to send as JSON. Use `stream` for a raw body. */
  readonly body?: unknown;
  readonly stream?: Readable;
  readonly headers?: Readonly<Record<string, string>>;
  /** Aborting this signal cancels the request, just as Ctrl-C does. */
  readonly signal?: AbortSignal;
}

/** What a command needs to reach one host's Engine API. */
export interface Dialer {
  /** Opens a fresh byte stream to the API. */
  dial(): Duplex | Promise<Duplex>;
  /** Repeats a request for as long as it is refused before it reaches the host. */
  readonly retry?: <T>(send: () => Promise<T>, method: string) => Promise<T>;
  /** Whether the stream is tunneled through a manager. */
  readonly isTunnel?: boolean;
  /** The name of the remote host or socket, for error messages. */
  readonly name: string;
}

const apiVersion = 'v1.50';

/** A host's Engine API: the local socket, or a tunnel through the cluster. */
export class Engine {
  readonly #dialer: Dialer;
  readonly #signal: AbortSignal;
  readonly #actor: string;

  constructor(dialer: Dialer, signal: AbortSignal, actor = '') {
    this.#actor = actor;
    this.#dialer = dialer;
    this.#signal = signal;
  }

  get isTunnel(): boolean {
    return this.#dialer.isTunnel === true;
  }

  /**
   * The parsed response, or undefined if it has no body. The caller states the type that the API documents. Throws the API's error as
   * an `AppError`.
   */
  async json<Result = unknown>(method: string, path: string, request: EngineRequest = {}): Promise<Result> {
    const text = await textOf(await this.stream(method, path, request));
    return (text.trim() === '' ? undefined : JSON.parse(text)) as Result;
  }

  /** Sends a request and yields each line of the response as a JSON value, as for events, progress and stats. */
  async *lines<Line = unknown>(method: string, path: string, request: EngineRequest = {}): AsyncGenerator<Line> {
    const lines = createInterface({ input: await this.stream(method, path, request) });
    for await (const line of lines) if (line.trim() !== '') yield JSON.parse(line) as Line;
  }

  /** Sends a request and returns the response, whose body the caller reads as a stream. */
  async stream(method: string, path: string, request: EngineRequest = {}): Promise<IncomingMessage> {
    const { response } = await this.#send(method, path, request, {});
    return response;
  }

  /**
   * Turns the connection into a raw stream in both directions, for attach and exec. If the connection fails before the caller reads the
   * stream, iterating over it throws the error.
   */
  async hijack(method: string, path: string, request: EngineRequest = {}): Promise<HijackedStream> {
    const { response, socket } = await this.#send(method, path, request, { connection: 'Upgrade', upgrade: 'tcp' });
    if (socket === undefined) throw new AppError('internal', `${this.#dialer.name} did not open a stream for ${path}`);
    return { socket, multiplexed: response.headers['content-type'] === 'application/vnd.docker.multiplexed-stream' };
  }

  async #send(method: string, path: string, request: EngineRequest, extra: Record<string, string>): Promise<Result> {
    const send = (): Promise<Result> => this.#sendOnce(method, path, request, extra);
    const { retry } = this.#dialer;
    // Do not retry a request with a streamed body, because a stream cannot be sent twice.
    const reply = await (retry === undefined || request.stream !== undefined ? send() : retry(send, method));
    if ((reply.response.statusCode ?? 500) >= 400) throw await errorOf(reply.response);
    return reply;
  }

  #sendOnce(method: string, path: string, request: EngineRequest, extra: Record<string, string>): Promise<Result> {
    const body = request.body === undefined ? undefined : JSON.stringify(request.body);
    const headers = {
      host: 'tallship',
      ...actorHeader(this.#actor),
      ...(body === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }),
      // Ask for keep-alive on an upload. Otherwise an agent that refuses the upload hangs up at once, and the client may see the failed
      // write before the agent's error response.
      ...(request.stream === undefined ? {} : { 'content-type': 'application/x-tar', connection: 'keep-alive' }),
      ...request.headers,
      ...extra,
    };
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const signal = request.signal === undefined ? this.#signal : AbortSignal.any([this.#signal, request.signal]);
    const sent = httpRequest({
      method,
      path: `/${apiVersion}${path}${queryOf(request.query)}`,
      headers,
      signal,
      // Open a new connection for each request. Node uses this function only if no HTTP `agent` option is given.
      createConnection: (_options, connected) => {
        const connection = this.#dialer.dial();
        if (!(connection instanceof Promise)) return connection;
        connection.then((stream) => connected(null, stream), reject);
        return undefined;
      },
    });
    sent.on('response', (response) => {
      // Close the connection after the response, even if the request asked for keep-alive.
      sent.shouldKeepAlive = false;
      resolve({ response });
    });
    sent.on('upgrade', (response, socket, head) => {
      // Node removes its own error listener on an upgrade, and an error event without a listener would crash tsctl.
      socket.on('error', () => undefined);
      if (head.length > 0) socket.unshift(head);
      resolve({ response, socket });
    });
    sent.on('error', (error) => reject(this.#unreachable(error, signal)));
    if (request.stream === undefined) sent.end(body);
    else {
      // Send the headers at once, because the response may begin before the body stream has any data.
      sent.flushHeaders();
      request.stream.on('error', (error) => sent.destroy(unreadable(error))).pipe(sent);
    }
    return promise;
  }

  #unreachable(error: Error, signal: AbortSignal): AppError {
    if (error instanceof AppError) return error;
    if (signal.aborted) return new AppError('cancelled', 'interrupted', error);
    return new AppError(
      'unavailable',
      `cannot connect to the agent on ${this.#dialer.name} (${error.message}); is tsagent running there? If it keeps exiting, \`sudo journalctl -u tsagent\` on that host says why`,
      error,
    );
  }
}

export interface HijackedStream {
  readonly socket: Duplex;
  /** Whether standard output and standard error arrive in Docker's frames. If false, the stream is a terminal's raw bytes. */
  readonly multiplexed: boolean;
}

interface Result {
  readonly response: IncomingMessage;
  readonly socket?: Duplex;
}

export function localDialer(io: Io): Dialer {
  const { agentSocket } = settingsOf(io);
  requireAccess(agentSocket);
  return { name: 'this host', dial: () => connectSocket(agentSocket) };
}

function unreadable(error: Error): AppError {
  return error instanceof AppError ? error : new AppError('invalid', `cannot read the input (${error.message})`, error);
}

function queryOf(query: Query = {}): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined) continue;
    for (const item of typeof value === 'object' ? value : [value]) parameters.append(name, String(item));
  }
  const text = parameters.toString();
  return text === '' ? '' : `?${text}`;
}

async function errorOf(response: IncomingMessage): Promise<AppError> {
  const text = await textOf(response);
  // The agent starts a manager's error as Docker does, because Docker's clients match that text.
  const message = messageOf(text)?.replace(/^rpc error: code = \w+ desc = /, '');
  return new AppError(
    codeOfStatus(response.statusCode ?? 500),
    message ?? `the agent returned HTTP ${response.statusCode}`,
  );
}

function messageOf(text: string): string | undefined {
  try {
    const parsed: unknown = JSON.parse(text);
    if (typeof parsed === 'object' && parsed !== null && 'message' in parsed) return String(parsed.message);
  } catch {
    // If the body is not JSON, the text itself is the error message.
  }
  return text.trim() === '' ? undefined : text.trim();
}

function codeOfStatus(status: number): ErrorCode {
  // Several error codes map to HTTP 409. Choose `conflict`, which is the only code that describes all of them.
  if (status === errorCodes.conflict.http) return 'conflict';
  const codes = Object.keys(errorCodes) as ErrorCode[];
  return codes.find((code) => errorCodes[code].http === status) ?? 'internal';
}
