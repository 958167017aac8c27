import type { IngressConfig } from '../../../proto/gen/tallship/v1/IngressConfig.ts';
import { serviceIdOfBackend } from '../../../proto/model/routes/ingress-nodes.ts';
import { frontendLogRules, latencyBuckets, requestSections } from '../requests/haproxy-config.ts';
import { certificateFile, pageFile, type ProxyFiles } from './files.ts';
import {
  backend,
  defaultsSection,
  fixedBackends,
  globalSection,
  closedResponse,
  publicBindOptions,
  textResponse,
} from './forwarding.ts';
import { handOverRules, handOverTargets } from './hand-over.ts';
import { challengePath, challengesOf } from './plan.ts';
import { isSecure, optionRules, redirectToHttps, requestHost } from './route-options.ts';

/*
 * Renders a configuration that passed `usableConfig`, for HAProxy 2.4 and later. In a frontend, domains and paths appear only
 * in maps and lists, never in a rule.
 */

type Scheme = 'http' | 'https';

export interface RenderedConfig extends IngressConfig {
  /** Set while the host is shutting down, so that clients move to other nodes. */
  readonly isWithdrawn?: boolean;
}

export const healthPath = '/.well-known/tallship/health';
const sectionPattern = /^(global|defaults|frontend|backend|ring|peers)\b/;

/** The content of each file, by path. `fingerprint` becomes the worker's description. */
export function render(config: RenderedConfig, files: ProxyFiles, fingerprint: string): Map<string, string> {
  const servers = Map.groupBy(config.servers, ({ serviceId }) => serviceId);
  const siblings = Map.groupBy(config.services, ({ id }) => serviceIdOfBackend(id));
  const sections = [
    globalSection(files, fingerprint),
    defaultsSection,
    frontend('http', config, files),
    frontend('https', config, files),
    ...fixedBackends(files),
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
  const tasks = [...servers].flatMap(([id, list]) => list.map((server, index) => `${id}/s${index + 1} ${server.id}`));
  const certificates = config.certificates.map((one, index) => ({ ...one, file: certificateFile(files, index) }));
  const pages = config.services.flatMap(({ rules }) => rules?.maintenancePage ?? []);
  const lines: [string, readonly string[]][] = [
    [files.config, sections.flat().map((line) => (sectionPattern.test(line) ? `\n${line}` : `  ${line.trim()}`))],
    [files.routesMap, routeEntries(config).filter((entry) => !entry.startsWith('*.'))],
    [files.wildcardsMap, routeEntries(config).flatMap((entry) => (entry.startsWith('*.') ? [entry.slice(2)] : []))],
    [files.challengesMap, [...challengesOf(config)].map((entry) => entry.join(' '))],
    [files.tasksMap, tasks],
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
 * The entries of the routes map, as `host/path/ backend|prefix|mode`, longest first. The final slash makes a prefix match only whole
 * segments.
 */
function routeEntries({ services, certificates }: IngressConfig): string[] {
  const certified = new Set(certificates.flatMap(({ hosts }) => hosts));
  const entries = services.flatMap(({ id, routes, https, redirect }) =>
    routes.map(({ host, path, prefix = path }) => {
      const secureMode = redirect && certified.has(host) ? 'redirect' : 'both';
      return { key: `${host}${path}/`, value: `${id}|${prefix}|${https ? secureMode : 'http'}` };
    }),
  );
  return entries.sort((a, b) => b.key.length - a.key.length).map(({ key, value }) => `${key} ${value}`);
}

/** Renders a frontend section. Its `bind` lines use environment variables, which name the listening sockets that the master inherits. */
function frontend(scheme: Scheme, config: RenderedConfig, files: ProxyFiles): string[] {
  const tls = scheme === 'https' ? ` ssl crt-list ${files.certificateList} alpn h2,http/1.1` : '';
  const hasBalancers = (config.settings?.trustedBalancers.length ?? 0) > 0;
  const expectsProxy = hasBalancers && config.settings?.proxyProtocol === true;
  const challenge = `path,map(${files.challengesMap})`;
  const health = config.isWithdrawn ? textResponse(503, 'This node is shutting down.') : textResponse(200, 'ok');
  return [
    `frontend ${scheme}`,
    ...(config.isWithdrawn ? ['option httpclose'] : []),
    `bind "$PUBLIC_${scheme.toUpperCase()}" ${publicBindOptions}${tls}`,
    `bind "$HANDOVER_${scheme.toUpperCase()}" accept-proxy`,
    `acl trusted src -f ${files.trustedList}`,
    ...(expectsProxy ? ['tcp-request connection expect-proxy layer4 if trusted'] : []),
    ...frontendLogRules(hasAccessLog(config)),
    ...handOverRules(closedResponse),
    `http-request return ${health} if { path ${healthPath} }`,
    `http-request return status 200 content-type text/plain lf-string %[${challenge}] if { path_beg ${challengePath} } { ${challenge} -m found }`,
    ...(hasBalancers ? balancerHeaderRules(scheme) : headerRules(scheme)),
    ...routingRules(scheme, config, files),
    // With trusted load balancers, the HTTPS frontend redirects too, because a balancer may use TLS to forward a request that it received
    // over plain HTTP.
    ...(scheme === 'http' || hasBalancers ? [redirectRule] : []),
    ...handOverTargets(scheme),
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
