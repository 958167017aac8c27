/** Sends test requests directly to a task to find out what visitors get from it and why, which HAProxy's counters cannot tell. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Clock } from '../../../proto/base/index.ts';
import type { TaskProtocol } from '../../../proto/gen/tallship/v1/TaskProtocol.ts';
import { label } from '../../../proto/model/labels/table.ts';
import { failingStatuses } from '../../../proto/model/routes/request-stats.ts';
import { markAsProbe, openSocket } from '../../host/index.ts';
import { redirectStatuses, RouteVisit, type ProbeRequest, type ProbeResponse, type Site } from './route-visit.ts';

export interface ProbeTarget {
  /** The path of the proxy's network namespace. */
  readonly namespace: string | undefined;
  readonly address: string;
  readonly port: number;
  readonly protocol: TaskProtocol;
  readonly site: Site;
  /** Whether the service is in maintenance mode, in which the application may answer 503 on purpose. */
  readonly isInMaintenance?: boolean;
}

export interface Failure {
  readonly kind: 'unreachable' | 'protocol' | 'closed' | 'stalled' | 'errors';
  readonly reason: string;
  /** Why the task is `unreachable`, unless there is no route to it. */
  readonly connection?: 'refused' | 'timeout';
  /** The HTTP status, if the task answered the probe with one. */
  readonly httpStatus?: number;
}

/** What a visitor of a route gets last. */
export interface Answer {
  readonly route: string;
  readonly status: number;
  /** Set unless the visitor gets a page, or a redirect that leaves the route. */
  readonly reason?: string;
}

export interface ProbeResult {
  readonly failure?: Failure | undefined;
  readonly answers?: readonly Answer[];
}

export interface ProbeOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Whether to try the other protocols if the task does not understand the request. */
  readonly triesOthers: boolean;
}

/** The result of one probe request. An HTTP/2 probe sends no request, and ends as soon as the server sends its SETTINGS frame. */
type Outcome = ProbeResponse | { readonly isHttp2: true } | Failure;

interface Question {
  /** The request to send over HTTP/1. An HTTP/2 probe sends only the connection preface. */
  readonly kind: 'GET' | 'WebSocket';
  readonly request: ProbeRequest;
  readonly responseMs: number;
  readonly refusesHttp2?: boolean;
}

const connectTimeoutMs = 2000;
const responseTimeoutMs = 10_000;
const names = { TASK_PROTOCOL_HTTP: 'HTTP', TASK_PROTOCOL_HTTPS: 'HTTPS', TASK_PROTOCOL_GRPC: 'gRPC' } as const;
/** The client's preface and an empty SETTINGS frame; RFC 9113, section 3.4. */
const http2Preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u0004\0\0\0\0\0', 'latin1');
/** The most routes of one backend that are probed. */
const routesMax = 10;
const headerBytesMax = 64 * 1024;
const tooManyRequests = 429;
const settingsFrame = 4;
const frameHeaderBytes = 9;
const connectErrors: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to the task',
  ENETUNREACH: 'no route to the task',
};

/**
 * Visits the routes of a backend on one task. Only the first route can show a failure of the task, because a failure counts for all routes.
 */
export async function probeTask(target: ProbeTarget, options: ProbeOptions): Promise<ProbeResult> {
  const answers: Answer[] = [];
  for (const [at, route] of target.site.routes.slice(0, routesMax).entries()) {
    const visit = new RouteVisit(target.site, route);
    let outcome = await ask(target, visit.request, options);
    const mismatch = at === 0 ? await findMismatch(target, visit.request, outcome, options) : undefined;
    if (mismatch !== undefined) return { failure: mismatch };
    while ('status' in outcome && !options.signal.aborted && visit.follow(outcome))
      outcome = await ask(target, visit.request, options);
    if ('isHttp2' in outcome || options.signal.aborted) break;
    const where = visit.redirectedTo && ` after a redirect to ${visit.redirectedTo}`;
    if ('kind' in outcome) return at === 0 ? { failure: { ...outcome, reason: outcome.reason + where } } : { answers };
    const { status } = outcome;
    // Neither status says anything about the release. The probes of many proxies arrive together, and can exceed a rate limit.
    if (status === tooManyRequests || (target.isInMaintenance === true && status === 503)) continue;
    const reason = `the task responds with HTTP ${status}${where}`;
    if (at === 0 && failingStatuses.has(status)) return { failure: { kind: 'errors', reason, httpStatus: status } };
    answers.push({ route: visit.route, status, ...(status >= 400 && { reason }), ...endingOf(visit) });
  }
  return { answers };
}

function endingOf({ ending, redirectedTo }: RouteVisit): Partial<Answer> {
  if (ending === 'loop') return { reason: `the task redirects in a loop at ${redirectedTo}` };
  return ending === 'unrouted'
    ? { status: 404, reason: `the task redirects to ${redirectedTo}, which no service serves` }
    : {};
}

/** If the task did not understand a request, tries the other protocols. Returns a failure that names the one that the task speaks. */
async function findMismatch(
  target: ProbeTarget,
  request: ProbeRequest,
  outcome: Outcome,
  options: ProbeOptions,
): Promise<Failure | undefined> {
  // Treat a 400 as a possible protocol mismatch, because many TLS servers answer plain HTTP with that status.
  const isMisunderstood =
    'kind' in outcome ? ['protocol', 'closed'].includes(outcome.kind) : 'status' in outcome && outcome.status === 400;
  const protocols = ['TASK_PROTOCOL_HTTPS', 'TASK_PROTOCOL_GRPC', 'TASK_PROTOCOL_HTTP'] as const;
  const suspects = 'status' in outcome ? protocols.slice(0, 1) : options.triesOthers ? protocols : [];
  for (const protocol of isMisunderstood ? suspects.filter((one) => one !== target.protocol) : []) {
    const other = await attempt(
      { ...target, protocol },
      { kind: 'GET', request, responseMs: connectTimeoutMs },
      options,
    );
    if ('kind' in other) continue;
    const advice = `set the label ${label.protocol.key} to ${names[protocol].toLowerCase()}`;
    return {
      kind: 'protocol',
      reason: `port ${target.port} speaks ${names[protocol]}, not ${names[target.protocol]}; ${advice}`,
    };
  }
  return undefined;
}

/**
 * Sends a GET request and closes the connection before the body. If there is no response, it tries a WebSocket handshake, because some
 * working servers are slow on their first request or serve only WebSockets. A server without WebSockets ignores the offer to upgrade.
 */
async function ask(target: ProbeTarget, request: ProbeRequest, options: ProbeOptions): Promise<Outcome> {
  const send = (kind: Question['kind'], refusesHttp2 = false): Promise<Outcome> =>
    attempt(target, { kind, request, responseMs: responseTimeoutMs, refusesHttp2 }, options);
  const outcome = await send('GET');
  if (options.signal.aborted || 'status' in outcome) return outcome;
  if ('kind' in outcome) return outcome.kind === 'closed' || outcome.kind === 'stalled' ? send('WebSocket') : outcome;
  // Ask a TLS server that prefers HTTP/2 for the page over HTTP/1.1. One that speaks only HTTP/2, as gRPC servers do, has no page to judge.
  const fallback = target.protocol === 'TASK_PROTOCOL_HTTPS' ? await send('GET', true) : outcome;
  return 'status' in fallback ? fallback : outcome;
}

function requestOf({ kind, request: { host, path, headers: forwarded } }: Question, clientAddress = ''): string {
  const key = randomBytes(16).toString('base64');
  const upgrade = [
    'Connection: Upgrade',
    'Upgrade: websocket',
    'Sec-WebSocket-Version: 13',
    `Sec-WebSocket-Key: ${key}`,
  ];
  const headers = [
    `Host: ${host}`,
    'User-Agent: tallship-probe',
    'Accept: */*',
    `X-Forwarded-For: ${clientAddress}`,
    `X-Real-IP: ${clientAddress}`,
    ...forwarded,
    ...(kind === 'WebSocket' ? upgrade : ['Connection: close']),
  ];
  return `GET ${path} HTTP/1.1\r\n${headers.join('\r\n')}\r\n\r\n`;
}

async function attempt(target: ProbeTarget, question: Question, options: ProbeOptions): Promise<Outcome> {
  const { namespace, address, port } = target;
  const { descriptor } = openSocket({ namespace, protocol: 'tcp', address: '0.0.0.0', port: 0 });
  markAsProbe(descriptor);
  const socket = new Socket({ fd: descriptor, readable: true, writable: true }).on('error', () => undefined);
  const timeout = new AbortController();
  const cancel = options.clock.after(connectTimeoutMs, () => timeout.abort());
  try {
    const connecting = AbortSignal.any([options.signal, timeout.signal]);
    const code = await once(socket.connect({ host: address, port }), 'connect', { signal: connecting }).then(
      () => undefined,
      (error: NodeJS.ErrnoException) => error.code ?? '',
    );
    if (code !== undefined) {
      const reason = `the proxy cannot connect to port ${port}: ${connectErrors[code] ?? 'connection timed out'}`;
      if (code === 'ECONNREFUSED') return { kind: 'unreachable', reason, connection: 'refused' };
      return { kind: 'unreachable', reason, ...(!(code in connectErrors) && { connection: 'timeout' }) };
    }
    return await exchange(socket, target, question, options);
  } finally {
    cancel();
    socket.destroy();
  }
}

function exchange(
  plain: Socket,
  target: ProbeTarget,
  question: Question,
  { clock, signal }: ProbeOptions,
): Promise<Outcome> {
  const { port, protocol } = target;
  const { responseMs, request, refusesHttp2 } = question;
  const { promise, resolve } = Promise.withResolvers<Outcome>();
  const foreign: Failure = {
    kind: 'protocol',
    reason: `port ${port} does not speak ${names[protocol]}; check the label ${label.port.key}`,
  };
  const closed: Failure = { kind: 'closed', reason: 'the task closes the connection without a response' };
  const stall = (): void =>
    resolve({ kind: 'stalled', reason: `the task does not respond within ${responseMs / 1000} s` });
  const cancel = clock.after(responseMs, stall);
  signal.addEventListener('abort', stall);
  const talk = (socket: Socket, isHttp2: boolean): void => {
    let reply = '';
    const settle = (isClosed: boolean): void => {
      const response = parseResponse(reply, isClosed || reply.length > headerBytesMax);
      if (response !== 'incomplete') resolve(response ?? foreign);
    };
    socket.setEncoding('latin1').on('data', (chunk: string) => {
      reply += chunk;
      if (!isHttp2) settle(false);
      else if (reply.length >= frameHeaderBytes) resolve(reply.charCodeAt(3) === settingsFrame ? { isHttp2 } : foreign);
    });
    socket.on('close', () => (reply === '' ? resolve(closed) : settle(true)));
    socket.write(isHttp2 ? http2Preface : requestOf(question, plain.localAddress));
  };
  if (protocol === 'TASK_PROTOCOL_HTTPS') {
    // The probe does not verify the task's certificate, because the proxy does not either.
    const secure = connectTls({
      socket: plain,
      servername: request.host,
      rejectUnauthorized: false,
      ALPNProtocols: refusesHttp2 ? ['http/1.1'] : ['h2', 'http/1.1'],
    });
    secure.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code?.startsWith('ERR_SSL') ? foreign : closed));
    secure.on('secureConnect', () => talk(secure, secure.alpnProtocol === 'h2'));
  } else talk(plain, protocol === 'TASK_PROTOCOL_GRPC');
  return promise.finally(() => {
    cancel();
    signal.removeEventListener('abort', stall);
  });
}

/** Parses the start of an HTTP/1 response, after any interim responses such as Early Hints. Returns undefined if it is not HTTP. */
function parseResponse(reply: string, isWhole: boolean): ProbeResponse | 'incomplete' | undefined {
  const heads = reply.split(/\r?\n\r?\n/);
  const at = heads.findIndex((head, index) => index === heads.length - 1 || !/^HTTP\/1\.\d 10[023]/.test(head));
  const head = heads[at] ?? '';
  const isEnded = isWhole || at < heads.length - 1;
  if (head.length < 'HTTP/1.1 200'.length && !isEnded) return 'incomplete';
  const status = Number(/^HTTP\/1\.\d (\d{3})/.exec(head)?.[1]);
  if (Number.isNaN(status)) return undefined;
  const needsHeaders = redirectStatuses.has(status) || (status < 200 && status !== 101);
  return needsHeaders && !isEnded ? 'incomplete' : { status, headers: head.split(/\r?\n/).slice(1) };
}
