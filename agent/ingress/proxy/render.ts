import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import type { IngressService } from '../../../proto/gen/tallship/v1/IngressService.ts';
import { frontendLogRules, latencyBuckets, requestRules, requestSections } from '../requests/haproxy-config.ts';
import { certificateFile, type ProxyFiles } from './files.ts';
import { challengePath, challengesOf, slotCount, targetOf } from './plan.ts';

/*
 * Renders a configuration that passed `usableConfig`, for HAProxy 2.4 and later. Domains and paths appear only in maps and
 * lists, never in a rule.
 */

type Scheme = 'http' | 'https';

export interface RenderedConfig extends IngressConfig {
  /** The host is shutting down, and clients should move to other nodes. */
  readonly isWithdrawn?: boolean;
}

export const ports = { http: 80, https: 443 } as const;
export const healthPath = '/.well-known/tallship/health';
/** Counts the WebSockets and event streams of each slot. They never end, so draining does not wait for them. */
export const streamsTable = 'open-streams';
const sectionPattern = /^(global|defaults|frontend|backend|ring)\b/;
const nobody = 65_534;
const connectionsMax = 50_000;

/** The content of each file, by path. `fingerprint` becomes the worker's description. */
export function render(config: RenderedConfig, files: ProxyFiles, fingerprint: string): Map<string, string> {
  const servers = Map.groupBy(config.servers, ({ serviceId }) => serviceId);
  const sections = [
    globalSection(files, fingerprint),
    defaultsSection,
    frontend('http', config, files),
    frontend('https', config, files),
    ...fixedBackends(files),
    requestSections({ hasAccessLog: hasAccessLog(config) }),
    ...config.services.map((service) => backend(service, servers.get(service.id) ?? [], files)),
  ];
  const tasks = [...servers].flatMap(([id, list]) => list.map((server, index) => `${id}/s${index + 1} ${server.id}`));
  const certificates = config.certificates.map((one, index) => ({ ...one, file: certificateFile(files, index) }));
  const lines: [string, readonly string[]][] = [
    [files.config, sections.flat().map((line) => (sectionPattern.test(line) ? `\n${line}` : `  ${line.trim()}`))],
    [files.routesMap, routeEntries(config).filter((entry) => !entry.startsWith('*.'))],
    [files.wildcardsMap, routeEntries(config).flatMap((entry) => (entry.startsWith('*.') ? [entry.slice(2)] : []))],
    [files.challengesMap, [...challengesOf(config)].map((entry) => entry.join(' '))],
    [files.tasksMap, tasks],
    [files.bucketsMap, latencyBuckets],
    [files.trustedList, config.settings?.trustedBalancers ?? []],
    // The first certificate is the default. One line for each host keeps the lines short.
    [
      files.certificateList,
      [files.placeholder, ...certificates.flatMap(({ file, hosts }) => hosts.map((host) => `${file} ${host}`))],
    ],
    ...certificates.map(({ file, chain, key }): [string, string[]] => [file, [chain.trim(), key.trim()]]),
  ];
  return new Map(lines.map(([path, content]) => [path, content.map((line) => `${line}\n`).join('')]));
}

/** `host/path/ backend|path|mode`, longest first. The final slash makes a prefix match only whole segments. */
function routeEntries({ services, certificates }: IngressConfig): string[] {
  const certified = new Set(certificates.flatMap(({ hosts }) => hosts));
  const entries = services.flatMap(({ id, routes, https, redirect }) =>
    routes.map(({ host, path }) => {
      const secureMode = redirect && certified.has(host) ? 'redirect' : 'both';
      return { key: `${host}${path}/`, value: `${id}|${path}|${https ? secureMode : 'http'}` };
    }),
  );
  return entries.sort((a, b) => b.key.length - a.key.length).map(({ key, value }) => `${key} ${value}`);
}

function globalSection(files: ProxyFiles, fingerprint: string): string[] {
  return [
    'global',
    `description ${fingerprint}`,
    `stats socket ${files.workerSocket} mode 600 level admin`,
    'stats timeout 2m',
    'stats maxconn 64',
    `chroot ${files.root}`,
    `uid ${nobody}`,
    `gid ${nobody}`,
    `maxconn ${connectionsMax}`,
    'no strict-limits',
    'hard-stop-after 24h',
    // The default of 64 KiB per round trip throttles uploads.
    `tune.h2.initial-window-size ${2 ** 20}`,
    'ssl-load-extra-files none',
    'ssl-default-bind-options ssl-min-ver TLSv1.2',
    'ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20',
  ];
}

const defaultsSection = [
  'defaults',
  'mode http',
  'balance roundrobin',
  // A stopping worker would otherwise close idle connections just as clients reuse them.
  'option idle-close-on-response',
  'option http-ignore-probes',
  'timeout connect 2s',
  'timeout http-request 30s',
  'timeout http-keep-alive 5m',
  'timeout client 5m',
  'timeout client-fin 30s',
  'timeout server 15m',
  'timeout tunnel 24h',
  'retries 3',
  'option redispatch 1',
  'option clitcpka',
  'clitcpka-idle 2m',
  // Ends the wait for a response from a host that has died.
  'option srvtcpka',
  'srvtcpka-idle 4s',
  'srvtcpka-intvl 2s',
  'srvtcpka-cnt 3',
  errorPage(502, 'The service closed the connection or sent an invalid response.'),
  errorPage(503, 'No task of the service is ready.'),
  errorPage(504, 'The service did not respond in time.'),
];

function errorPage(status: number, text: string): string {
  return `http-error ${textResponse(status, text)}`;
}

function textResponse(status: number, text: string): string {
  return `status ${status} content-type text/plain string "${text}\\n" hdr cache-control no-store`;
}

/**
 * A stopping worker rejects changes to its servers, so it hands each new request over to the current one, through loopback.
 * The environment names the listening sockets, which the master inherits.
 */
function frontend(scheme: Scheme, config: RenderedConfig, files: ProxyFiles): string[] {
  const tls = scheme === 'https' ? ` ssl crt-list ${files.certificateList} alpn h2,http/1.1` : '';
  const hasBalancers = (config.settings?.trustedBalancers.length ?? 0) > 0;
  const expectsProxy = hasBalancers && config.settings?.proxyProtocol === true;
  const challenge = `path,map(${files.challengesMap})`;
  const health = config.isWithdrawn ? textResponse(503, 'This node is shutting down.') : textResponse(200, 'ok');
  return [
    `frontend ${scheme}`,
    ...(config.isWithdrawn ? ['option httpclose'] : []),
    `bind "$PUBLIC_${scheme.toUpperCase()}"${tls}`,
    `bind "$HANDOVER_${scheme.toUpperCase()}" accept-proxy`,
    `acl trusted src -f ${files.trustedList}`,
    ...(expectsProxy ? ['tcp-request connection expect-proxy layer4 if trusted'] : []),
    ...frontendLogRules(hasAccessLog(config)),
    'http-request allow if { stopping }',
    `http-request return ${health} if { path ${healthPath} }`,
    `http-request return status 200 content-type text/plain lf-string %[${challenge}] if { path_beg ${challengePath} } { ${challenge} -m found }`,
    ...(hasBalancers ? balancerHeaderRules(scheme) : headerRules(scheme)),
    ...routingRules(scheme, config, files),
    // A balancer may use TLS for a request that it received without.
    ...(scheme === 'http' || hasBalancers ? [redirectRule] : []),
    `use_backend to-current-${scheme} if { stopping }`,
    'use_backend %[var(txn.route),field(1,|)]',
    'default_backend no-route',
  ];
}

function hasAccessLog({ services }: IngressConfig): boolean {
  return services.some(({ accessLog }) => accessLog);
}

function headerRules(scheme: Scheme): string[] {
  return [
    'http-request del-header x-forwarded- -m beg',
    'http-request del-header forwarded',
    'http-request add-header x-forwarded-for %[src]',
    `http-request add-header x-forwarded-proto ${scheme}`,
    'http-request set-header x-real-ip %[src]',
  ];
}

function balancerHeaderRules(scheme: Scheme): string[] {
  const hasClient = '{ req.fhdr(x-forwarded-for) -m found }';
  return [
    'http-request del-header x-forwarded- -m beg unless trusted',
    'http-request del-header forwarded unless trusted',
    'http-request set-header x-real-ip %[src]',
    'http-request set-header x-real-ip %[req.hdr_ip(x-forwarded-for)] if { req.hdr_ip(x-forwarded-for,-1) -m found }',
    `http-request set-header x-forwarded-for "%[req.fhdr(x-forwarded-for)], %[src]" if ${hasClient}`,
    `http-request add-header x-forwarded-for %[src] unless ${hasClient}`,
    `http-request add-header x-forwarded-proto ${scheme} unless { req.fhdr(x-forwarded-proto) -m found }`,
  ];
}

const host = 'req.hdr(host),field(1,:/),lower,rtrim(.)';
const isInsecure = `!{ req.hdr(x-forwarded-proto) -i https wss } !{ path_beg ${challengePath} }`;
const redirectRule = `http-request redirect code 308 location https://%[${host}]%[pathq] if { var(txn.route) -m end |redirect } ${isInsecure}`;

function routingRules(scheme: Scheme, { services }: IngressConfig, files: ProxyFiles): string[] {
  const lookUp = (name: string, map: string): string =>
    `http-request set-var(txn.route) ${name},concat(,txn.path,/),map_beg(${map})`;
  const hasWildcards = services.some(({ routes }) => routes.some((route) => route.host.startsWith('*.')));
  const refusesTls = scheme === 'https' && services.some(({ https }) => !https);
  return [
    'http-request set-var(txn.path) path',
    lookUp(host, files.routesMap),
    ...(hasWildcards
      ? [`${lookUp(`${host},field(2,.,0)`, files.wildcardsMap)} unless { var(txn.route) -m found }`]
      : []),
    ...(refusesTls ? ['http-request unset-var(txn.route) if { var(txn.route) -m end |http }'] : []),
  ];
}

function fixedBackends(files: ProxyFiles): string[][] {
  return [
    ['backend no-route', `http-request return ${textResponse(404, 'No service has this domain and path.')}`],
    [
      `backend ${streamsTable}`,
      'stick-table type string len 80 size 1m store conn_cur',
      // HAProxy loads only the maps that are referred to.
      `acl has_task be_name,map(${files.tasksMap}) -m found`,
    ],
    ...Object.entries(ports).map(([scheme, port]) => [
      `backend to-current-${scheme}`,
      'option http-server-close',
      `server current 127.0.0.1:${port} send-proxy-v2`,
    ]),
  ];
}

function backend(service: IngressService, servers: readonly IngressServer[], files: ProxyFiles): string[] {
  const isStream = '{ status 101 } || { res.hdr(content-type) -m beg text/event-stream }';
  const slots = Array.from({ length: slotCount(servers.length) }, (_, index) => {
    const server = servers[index];
    return `server s${index + 1} ${server === undefined ? '127.0.0.1:1 disabled' : `${targetOf(server)} weight ${server.weight}`}`;
  });
  return [
    `backend ${service.id}`,
    // A request that a task may have received is repeated only if that is harmless.
    'retry-on conn-failure empty-response',
    'http-request disable-l7-retry unless { method GET HEAD OPTIONS }',
    ...requestRules(service, files),
    ...(service.stripPrefix ? stripRules(service) : []),
    ...(service.sticky ? stickyRules(service) : []),
    `http-response set-var(txn.slot) srv_name if ${isStream}`,
    `http-response track-sc1 be_name,concat(/,txn.slot) table ${streamsTable} if { var(txn.slot) -m found }`,
    'default-server check inter 2s fastinter 500ms downinter 1s fall 2 rise 1',
    ...slots,
  ];
}

/** The prefix is cut by its length. */
function stripRules({ routes }: IngressService): string[] {
  const prefix = 'var(txn.route),field(2,|)';
  const lengths = new Set(routes.map(({ path }) => path.length).filter((length) => length > 0));
  return [...lengths].flatMap((length) => [
    `http-request replace-path ^.{${length}}/?(.*) /\\1 if { ${prefix} -m len ${length} }`,
    `http-request set-header x-forwarded-prefix %[${prefix}] if { ${prefix} -m len ${length} }`,
  ]);
}

/** The value is a hash of the key and the task's address, and so the same on every node. */
function stickyRules({ id }: IngressService): string[] {
  return [`cookie tallship_${id.slice(0, 12)} insert indirect nocache httponly dynamic`, `dynamic-cookie-key ${id}`];
}
