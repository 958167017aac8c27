/** Pure code that visits a route as a browser behind the proxy would: it builds each request for the task, and follows redirects. */
import type { IngressRoute } from '../../../proto/gen/tallship/v1/IngressRoute.ts';
import { formatRoute, matchRoute } from '../../../proto/model/routes/domain-name.ts';

/** How the proxy forwards requests to one backend. */
export interface Site {
  /** The backend's own routes. */
  readonly routes: readonly IngressRoute[];
  /** The routes of all backends. */
  readonly allRoutes: readonly IngressRoute[];
  readonly stripPrefix: boolean;
  /** `redirect` if the proxy redirects HTTP to HTTPS. `balancer` if only a trusted load balancer in front of the proxy may speak HTTPS. */
  readonly https: 'redirect' | 'optional' | 'balancer' | 'off';
}

/** A GET request as the task receives it. */
export interface ProbeRequest {
  readonly host: string;
  readonly path: string;
  /** The header lines that depend on the route and on earlier responses. */
  readonly headers: readonly string[];
}

export interface ProbeResponse {
  readonly status: number;
  /** The header lines. Only those of a redirect are read. */
  readonly headers: readonly string[];
}

export const redirectStatuses: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
/** The number of redirects that counts as a loop. Browsers give up after the same number. */
const redirectsMax = 20;

export class RouteVisit {
  /** The route, as `HOST[/PATH]`. */
  readonly route: string;
  /** Set if the visit ends at the proxy or in the browser, and not with the task's last response. */
  ending: 'loop' | 'unrouted' | undefined;
  readonly #site: Site;
  readonly #cookies = new Map<string, string>();
  #current: IngressRoute;
  #url: URL;
  #redirects = 0;

  constructor(site: Site, route: IngressRoute) {
    const scheme = site.https === 'redirect' || site.https === 'optional' ? 'https' : 'http';
    this.route = formatRoute(route);
    this.#site = site;
    this.#current = route;
    this.#url = new URL(`${scheme}://${route.host.replace('*', 'www')}${route.path}/`);
  }

  /** The path to which redirects have led, without the query, which may hold a token. Empty before the first redirect. */
  get redirectedTo(): string {
    return this.#redirects === 0 ? '' : this.#url.pathname.slice(0, 200);
  }

  /** The next request. It must match what `headerRules` and `stripRules` in `../proxy` make of a client's request. */
  get request(): ProbeRequest {
    const { protocol, hostname: host, pathname, search } = this.#url;
    const prefix = this.#site.stripPrefix ? (this.#current.prefix ?? this.#current.path) : '';
    const cookies = [...this.#cookies.values()].join('; ');
    const headers = [
      `X-Forwarded-Proto: ${protocol.slice(0, -1)}`,
      ...(prefix === '' ? [] : [`X-Forwarded-Prefix: ${prefix}`]),
      ...(cookies === '' ? [] : [`Cookie: ${cookies}`]),
    ];
    return { host, path: `${pathname.slice(prefix.length) || '/'}${search}`, headers };
  }

  /** Takes the response to `request`. Returns true if it is a redirect that the proxy would send to the same backend. */
  follow({ status, headers }: ProbeResponse): boolean {
    const [location] = redirectStatuses.has(status) ? valuesOf(headers, 'location') : [];
    const url = location === undefined ? null : URL.parse(location, this.#url.href);
    const { routes, allRoutes, https } = this.#site;
    const isServed = url?.protocol === 'http:' || (url?.protocol === 'https:' && https !== 'off');
    if (url === null || !isServed || url.port !== '') return false;
    // A wildcard route also covers names that DNS sends elsewhere, such as a login service. Follow it only for the name that was visited.
    const isOwnHost = url.hostname === this.#url.hostname || routes.some(({ host }) => host === url.hostname);
    if (!isOwnHost) return false;
    const route = matchRoute([...routes, ...allRoutes], url.hostname, url.pathname);
    if (route !== undefined && !routes.includes(route)) return false;
    if (https === 'redirect') url.protocol = 'https:';
    // Keep cookies, because some apps set one and redirect to the same page.
    for (const [pair = ''] of valuesOf(headers, 'set-cookie').map((value) => value.split(';')))
      this.#cookies.set(pair.split('=')[0] ?? '', pair);
    this.#url = url;
    this.#redirects += 1;
    if (route === undefined) this.ending = 'unrouted';
    else if (this.#redirects >= redirectsMax) this.ending = 'loop';
    else this.#current = route;
    return this.ending === undefined;
  }
}

function valuesOf(headers: readonly string[], name: string): string[] {
  return headers.flatMap((line) =>
    line.toLowerCase().startsWith(`${name}:`) ? line.slice(name.length + 1).trim() : [],
  );
}
