import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import { serviceIdOfBackend } from '../../../proto/model/routes/ingress-nodes.ts';
import { frontendLogRules, latencyBuckets, requestSections } from '../requests/haproxy-config.ts';
import { fallbacksOf, pickFallback } from './absent-agent.ts';
import { fitnessSections, healthRules, peersBackend } from './balancer-check.ts';
import { certificateFile, pageFile, type ProxyFiles } from './files.ts';
import {
  backend,
  defaultsSection,
  fixedBackends,
  globalSection,
  closedResponse,
  publicBindOptions,
} from './forwarding.ts';
import { arrivalRules, backendRules, clientRules } from './hand-over.ts';
import { challengePath, challengesOf, healthOf, type ProxyConfig } from './plan.ts';
import { isSecure, optionRules, redirectToHttps, requestHost } from './route-options.ts';
import { hasTwin, noTaskFrontend } from './twins.ts';

/*
 * Renders a configuration that passed `usableConfig`, for HAProxy 2.4 and later. In a frontend, domains and paths appear only
 * in maps and lists, never in a rule.
 */

type Scheme = 'http' | 'https';

export interface RenderedConfig extends ProxyConfig {
  /** Set while the host is shutting down, so that clients move to other nodes. */
  readonly isWithdrawn?: boolean;
}

const routeBackend = 'var(txn.route),field(1,|)';
const isTwinReady = `{ var(txn.route) -m sub |twin| } { ${routeBackend},nbsrv -m int gt 0 }`;
const sectionPattern = /^(global|defaults|frontend|backend|ring|peers)\b/;

/** The content of each file, by path. `fingerprint` becomes the worker's description. */
export function render(config: RenderedConfig, files: ProxyFiles, fingerprint: string): Map<string, string> {
  const servers = Map.groupBy(config.servers, ({ serviceId }) => serviceId);
  const siblings = Map.groupBy(config.services, ({ id }) => serviceIdOfBackend(id));
  const sections = [
    globalSection(files, fingerprint),
    defaultsSection,
    ...frontends('http', config, files),
    ...frontends('https', config, files),
    noTaskFrontend,
    ...fixedBackends(files),
    ...fitnessSections(config, servers.get(peersBackend) ?? [], files),
    requestSections({ hasAccessLog: hasAccessLog(config) }),
    ...config.services.map((service) =>
      backend(
        service,
        servers.get(service.id) ?? [],
        files,
        optionRules(service, siblings.get(serviceIdOfBackend(service.id)) ?? [], files),
      ),
    ),
  ];
  const slots = new Map(
    [...servers].flatMap(([id, list]) => list.map((server, index) => [`${id}/s${index + 1}`, server] as const)),
  );
  const entriesOf = (map: ReadonlyMap<string, string>): string[] => [...map].map((entry) => entry.join(' '));
  const certificates = config.certificates.map((one, index) => ({ ...one, file: certificateFile(files, index) }));
  const pages = config.services.flatMap(({ rules }) => rules?.maintenancePage ?? []);
  const lines: [string, readonly string[]][] = [
    [files.config, sections.flat().map((line) => (sectionPattern.test(line) ? `\n${line}` : `  ${line.trim()}`))],
    [files.routesMap, routeEntries(config).filter((entry) => !entry.startsWith('*.'))],
    [files.wildcardsMap, routeEntries(config).flatMap((entry) => (entry.startsWith('*.') ? [entry.slice(2)] : []))],
    [files.challengesMap, entriesOf(challengesOf(config))],
    [files.tasksMap, [...slots].map(([name, { id }]) => `${name} ${id}`)],
    [files.fallbacksMap, entriesOf(fallbacksOf(slots, config.node?.taskIds))],
    [files.healthMap, entriesOf(healthOf(config))],
    [files.bucketsMap, latencyBuckets],
    [files.trustedList, config.settings?.trustedBalancers ?? []],
    // HAProxy uses the first certificate, the placeholder, as its default. Each host gets its own line, to keep the lines short.
    [
      files.certificateList,
      [files.placeholder, ...certificates.flatMap(({ file, hosts }) => hosts.map((host) => `${file} ${host}`))],
    ],
    ...certificates.map(({ file, chain, key }): [string, string[]] => [file, [chain.trim(), key.trim()]]),
    ...pages.map((page): [string, string[]] => [pageFile(files, page), [page]]),
  ];
  return new Map(lines.map(([path, content]) => [path, content.map((line) => `${line}\n`).join('')]));
}

/**
 * The entries of the routes map, as `host/path/ backend|prefix|twin|mode`, longest first. The final slash makes a prefix match only
 * whole segments.
 */
function routeEntries({ services, certificates }: IngressConfig): string[] {
  const certified = new Set(certificates.flatMap(({ hosts }) => hosts));
  const entries = services.flatMap((service) =>
    service.routes.map(({ host, path, prefix = path }) => {
      const secureMode = service.redirect && certified.has(host) ? 'redirect' : 'both';
      const fields = [service.id, prefix, hasTwin(service) ? 'twin' : '', service.https ? secureMode : 'http'];
      return { key: `${host}${path}/`, value: fields.join('|') };
    }),
  );
  return entries.sort((a, b) => b.key.length - a.key.length).map(({ key, value }) => `${key} ${value}`);
}

/**
 * Renders a scheme's frontend for clients, and the one for requests that were handed over. The `bind` lines use environment variables,
 * which name the listening sockets that the master inherits.
 */
function frontends(scheme: Scheme, config: RenderedConfig, files: ProxyFiles): string[][] {
  const tls = scheme === 'https' ? ` ssl crt-list ${files.certificateList} alpn h2,http/1.1` : '';
  const hasBalancers = (config.settings?.trustedBalancers.length ?? 0) > 0;
  const expectsProxy = hasBalancers && config.settings?.proxyProtocol === true;
  const challenge = `path,map(${files.challengesMap})`;
  const frontend = (name: string, listener: readonly string[], handOverRules: readonly string[]): string[] => [
    `frontend ${name}`,
    ...(config.isWithdrawn ? ['option httpclose'] : []),
    `acl trusted src -f ${files.trustedList}`,
    ...listener,
    // Turn the client's address into text once for each connection, rather than for each header.
    'tcp-request session set-var(sess.client) src,lower',
    ...frontendLogRules(hasAccessLog(config)),
    ...routingRules(scheme, config, files),
    ...handOverRules,
    ...healthRules(config, files),
    pickFallback,
    `http-request return status 200 content-type text/plain lf-string %[${challenge}] if { var(txn.path) -m beg ${challengePath} } { ${challenge} -m found }`,
    ...(hasBalancers ? balancerHeaderRules(scheme) : headerRules(scheme)),
    // With trusted load balancers, the HTTPS frontend redirects too, because a balancer may use TLS to forward a request that it received
    // over plain HTTP.
    ...(scheme === 'http' || hasBalancers ? [redirectRule] : []),
    ...backendRules(scheme, `%[${routeBackend}]`),
    'default_backend no-route',
  ];
  const publicListener = [
    `bind "$PUBLIC_${scheme.toUpperCase()}" ${publicBindOptions}${tls}`,
    'option clitcpka',
    'clitcpka-idle 2m',
    ...(expectsProxy ? ['tcp-request connection expect-proxy layer4 if trusted'] : []),
  ];
  return [
    frontend(scheme, publicListener, clientRules(closedResponse, isTwinReady)),
    frontend(`handed-over-${scheme}`, [`bind "$HANDOVER_${scheme.toUpperCase()}" accept-proxy`], arrivalRules()),
  ];
}

function hasAccessLog({ services }: IngressConfig): boolean {
  return services.some(({ accessLog }) => accessLog);
}

function headerRules(scheme: Scheme): string[] {
  return [
    'http-request del-header x-forwarded- -m beg',
    'http-request del-header forwarded',
    'http-request add-header x-forwarded-for %[var(sess.client)]',
    `http-request add-header x-forwarded-proto ${scheme}`,
    'http-request set-header x-real-ip %[var(sess.client)]',
  ];
}

function balancerHeaderRules(scheme: Scheme): string[] {
  const hasClient = '{ req.fhdr(x-forwarded-for) -m found }';
  return [
    'http-request del-header x-forwarded- -m beg unless trusted',
    'http-request del-header forwarded unless trusted',
    'http-request set-header x-real-ip %[var(sess.client)]',
    'http-request set-header x-real-ip %[req.hdr_ip(x-forwarded-for)] if { req.hdr_ip(x-forwarded-for,-1) -m found }',
    `http-request set-header x-forwarded-for "%[req.fhdr(x-forwarded-for)], %[var(sess.client)]" if ${hasClient}`,
    `http-request add-header x-forwarded-for %[var(sess.client)] unless ${hasClient}`,
    `http-request add-header x-forwarded-proto ${scheme} unless { req.fhdr(x-forwarded-proto) -m found }`,
  ];
}

const redirectRule = `${redirectToHttps} if { var(txn.route) -m end |redirect } !${isSecure} !{ path_beg ${challengePath} }`;

function routingRules(scheme: Scheme, { services }: IngressConfig, files: ProxyFiles): string[] {
  const lookUp = (name: string, map: string): string =>
    `http-request set-var(txn.route) ${name},concat(,txn.path,/),map_beg(${map})`;
  const hasWildcards = services.some(({ routes }) => routes.some((route) => route.host.startsWith('*.')));
  const refusesTls = scheme === 'https' && services.some(({ https }) => !https);
  return [
    'http-request set-var(txn.path) path',
    lookUp(requestHost, files.routesMap),
    ...(hasWildcards
      ? [`${lookUp(`${requestHost},field(2,.,0)`, files.wildcardsMap)} unless { var(txn.route) -m found }`]
      : []),
    ...(refusesTls ? ['http-request unset-var(txn.route) if { var(txn.route) -m end |http }'] : []),
  ];
}
