/** The sections of HAProxy's configuration that decide how a request gets to a task. */
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import type { IngressService } from '../../../proto/gen/tallship/v1/IngressService.ts';
import type { TaskProtocol } from '../../../proto/gen/tallship/v1/TaskProtocol.ts';
import { requestRules, slotName } from '../requests/haproxy-config.ts';
import { knownRequestRules, localPeer } from '../requests/known-requests.ts';
import { agentBackend, fallbackRules } from './absent-agent.ts';
import type { ProxyFiles } from './files.ts';
import { isRepeatable, restoreGrpcStatus, unansweredBackend } from './hand-over.ts';
import { slotCount, targetOf } from './plan.ts';
import { hasTwin, ifTwinsWork, markKeptConnection, noTaskServer, twinSuffix } from './twins.ts';

export const ports = { http: 80, https: 443 } as const;
/**
 * The stick table that counts the WebSockets and event streams of each server slot. Draining does not wait for these streams, because they
 * never end.
 */
export const streamsTable = 'open-streams';
const nobody = 65_534;
const connectionsMax = 50_000;
const headerBytesMax = 64 * 1024;
/** The space that HAProxy keeps free in each buffer for the headers that the proxy adds. */
const addedHeaderBytesMax = 6 * 1024;
/** The buffer space for HAProxy's internal index of a message's headers. */
const headerIndexBytes = 2 * 1024;
export const responseTimeoutMinutes = 15;
/** Keeps a request alive when an HTTP/1 client closes its sending side, because the client may still wait for the response. */
const toleratesHalfClose = 'no option abortonclose';
export const closedResponse = textResponse(502, 'The service closed the connection or sent an invalid response.');

/**
 * Limits the public listeners to half of HAProxy's connections. The rest are for requests passed to the current worker over loopback, which
 * would otherwise wait behind new clients.
 */
export const publicBindOptions = `maxconn ${connectionsMax}`;

/** TCP keepalives end the wait for a response from a host that has died. */
const taskKeepalives = ['option srvtcpka', 'srvtcpka-idle 4s', 'srvtcpka-intvl 2s', 'srvtcpka-cnt 3'];

const protocolOptions: Record<TaskProtocol, string> = {
  TASK_PROTOCOL_HTTP: '',
  // Health checks do not use TLS, because they send no server name (SNI), and some tasks refuse such a handshake.
  TASK_PROTOCOL_HTTPS: ' ssl verify none alpn h2,http/1.1 sni req.hdr(host),field(1,:) no-check-ssl',
  TASK_PROTOCOL_GRPC: ' proto h2',
};

export function globalSection(files: ProxyFiles, fingerprint: string): string[] {
  return [
    'global',
    `description ${fingerprint}`,
    `stats socket ${files.workerSocket} mode 600 level admin`,
    `localpeer ${localPeer}`,
    'stats timeout 2m',
    'stats maxconn 64',
    `chroot ${files.root}`,
    `uid ${nobody}`,
    `gid ${nobody}`,
    `maxconn ${2 * connectionsMax}`,
    'no strict-limits',
    'hard-stop-after 24h',
    // Size the buffers so that all headers of a message fit into one. A connection holds buffers only while it has data in transit.
    `tune.bufsize ${headerBytesMax + addedHeaderBytesMax + headerIndexBytes}`,
    `tune.maxrewrite ${addedHeaderBytesMax}`,
    // Enlarge each thread's cache of free memory. Six buffers fill the default one, and push out all small objects.
    '.if version_atleast(2.8)',
    `tune.memory.hot-size ${8 * 2 ** 20}`,
    '.endif',
    // Raise the HTTP/2 window, because the default of 64 KiB per round trip throttles uploads.
    `tune.h2.initial-window-size ${2 ** 20}`,
    // Disable zero-copy receiving. With it, HAProxy 3.0.11 stops reading an upload that was answered early, and the client's connection
    // hangs.
    '.if version_atleast(2.9)',
    'tune.h1.zero-copy-fwd-recv off',
    '.endif',
    'ssl-load-extra-files none',
    'ssl-default-bind-options ssl-min-ver TLSv1.2',
    'ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20',
  ];
}

export const defaultsSection = [
  'defaults',
  'mode http',
  'balance roundrobin',
  // A stopping worker closes an idle connection only after its next response. Otherwise it could close the connection just as a client
  // reuses it.
  'option idle-close-on-response',
  'option http-ignore-probes',
  // `abortonclose` tells a task that a gRPC call was cancelled. It is a default, because in HAProxy 2.6 it works only if the frontend
  // inherits it.
  'option abortonclose',
  'timeout connect 2s',
  'timeout http-request 30s',
  'timeout http-keep-alive 5m',
  'timeout client 5m',
  'timeout client-fin 30s',
  `timeout server ${responseTimeoutMinutes}m`,
  'timeout tunnel 24h',
  'retries 3',
  'option redispatch 1',
  `http-error ${closedResponse}`,
  errorPage(503, 'No task of the service is ready.'),
  errorPage(504, 'The service did not respond in time.'),
];

function errorPage(status: number, text: string): string {
  return `http-error ${textResponse(status, text)}`;
}

export function textResponse(status: number, text: string): string {
  return `status ${status} content-type text/plain string "${text}\\n" hdr cache-control no-store`;
}

export function fixedBackends(files: ProxyFiles): string[][] {
  return [
    ['backend no-route', `http-request return ${textResponse(404, 'No service has this domain and path.')}`],
    [
      `backend ${streamsTable}`,
      'stick-table type string len 80 size 1m store conn_cur',
      // This ACL exists only to load the tasks map, because HAProxy loads only the maps that the configuration refers to.
      `acl has_task be_name,map(${files.tasksMap}) -m found`,
    ],
    unansweredBackend,
    agentBackend(files),
    ...Object.entries(ports).flatMap(([scheme, port]) => [
      [`backend to-current-${scheme}`, toleratesHalfClose, ...handOverServer(port)],
      [`backend grpc-to-current-${scheme}`, restoreGrpcStatus, ...handOverServer(port)],
    ]),
  ];
}

function handOverServer(port: number): string[] {
  return [
    'option http-server-close',
    // Wait a minute longer than the HAProxy worker that receives the forwarded request. That worker must time out first, because only it
    // counts and logs the request.
    `timeout server ${responseTimeoutMinutes + 1}m`,
    `server current 127.0.0.1:${port} send-proxy-v2`,
  ];
}

/** Renders a service's backend section and its twin. `rules` are the lines that implement the options of the service's routes. */
export function backend(
  service: IngressService,
  servers: readonly IngressServer[],
  files: ProxyFiles,
  rules: readonly string[],
): string[] {
  const { id, protocol = 'TASK_PROTOCOL_HTTP' } = service;
  const isStream = '{ status 101 } || { res.hdr(content-type) -m beg text/event-stream }';
  const shared = [
    ...taskKeepalives,
    ...(protocol === 'TASK_PROTOCOL_HTTP' ? [toleratesHalfClose] : []),
    ...requestRules(service, files),
    ...rules,
    ...fallbackRules(id, files),
    `http-response track-sc1 ${slotName(id)} table ${streamsTable} if ${isStream}`,
    ...knownRequestRules(id, slotName(id), files.tasksMap),
  ];
  const twin = [
    `backend ${id}${twinSuffix}`,
    'retry-on conn-failure',
    // The extra retry comes after the health checks have noticed a dead host, and so reaches the backup server.
    'retries 4',
    ...shared,
    markKeptConnection,
    'default-server pool-max-conn 0',
    // A slot that tracks another is down or disabled whenever that one is.
    ...slotsOf(servers).map((slot, index) => `${slot} track ${id}/s${index + 1}`),
    `server ${noTaskServer} abns@${noTaskServer} backup`,
  ];
  return [
    `backend ${id}`,
    // Retry after a failed connection or an empty response. A request that a task may have received is retried only if it is a GET, HEAD or
    // OPTIONS.
    'retry-on conn-failure empty-response',
    `http-request disable-l7-retry unless ${isRepeatable}`,
    ...shared,
    `default-server check inter 2s fastinter 500ms downinter 1s fall 2 rise 1${protocolOptions[protocol]}`,
    ...serverSlots(servers),
    ...(hasTwin(service) ? [ifTwinsWork, ...twin, '.endif'] : []),
  ];
}

/** A backend's `server` lines. The slots that no server has yet are disabled. */
export function serverSlots(servers: readonly IngressServer[]): string[] {
  return slotsOf(servers).map((slot, index) => (index < servers.length ? slot : `${slot} disabled`));
}

function slotsOf(servers: readonly IngressServer[]): string[] {
  return Array.from({ length: slotCount(servers.length) }, (_, index) => {
    const server = servers[index];
    return `server s${index + 1} ${server === undefined ? '127.0.0.1:1' : `${targetOf(server)} weight ${server.weight}`}`;
  });
}
