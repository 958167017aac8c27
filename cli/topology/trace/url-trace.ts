import { isIP } from 'node:net';
import type { IngressOverview } from '../../../proto/gen/tallship/v1/IngressOverview.ts';
import { matchRoute } from '../../../proto/model/routes/routes.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Paint } from '../../output/paint.ts';
import {
  checkCertificate,
  checkDns,
  checkProxies,
  checkRoute,
  checkTask,
  isProxy,
  type UrlCheck,
} from './url-checks.ts';
import { healthPath, probe, resolveHost } from './url-probe.ts';

export interface UrlTrace {
  /** The traced URL, without credentials and query. If the proxy redirects an `http` URL, this is the `https` URL. */
  readonly url: string;
  readonly checks: readonly UrlCheck[];
}

const addressesMax = 16;

export function parseUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !['http:', 'https:'].includes(url.protocol))
    throw new AppError('invalid', 'invalid URL; use one such as https://shop.example.org/cart');
  if (isIP(url.hostname) !== 0 || url.hostname.startsWith('['))
    throw new AppError('invalid', `requests are routed by domain; use one instead of ${url.hostname}`);
  url.hostname = url.hostname.replace(/\.$/, '');
  return url;
}

/**
 * Checks each step from a URL to a task. The URL is contacted only if its domain belongs to this cluster. If the domain does not resolve,
 * the later steps are checked at the ingress nodes' own addresses.
 */
export async function traceUrl(
  given: URL,
  overview: IngressOverview,
  signal: AbortSignal,
  resolve: typeof resolveHost = resolveHost,
): Promise<UrlTrace> {
  const { routes, nodes } = overview;
  const url = new URL(given);
  const find = (all: typeof routes): (typeof routes)[number] | undefined => matchRoute(all, url.hostname, url.pathname);
  const route = find(routes.filter(({ health }) => health !== 'inactive')) ?? find(routes);
  // Trace the HTTPS URL if the proxy redirects to it, which it does once the domain has a certificate.
  const isRedirected =
    url.protocol === 'http:' && route?.https === 'redirect' && Boolean(route.certificate?.expiresAtMs);
  if (isRedirected) [url.protocol, url.port] = ['https:', ''];
  const routing = checkRoute(url, route, routes);
  const checks = [routing];
  const trace = { url: url.origin + url.pathname, checks };
  if (route === undefined || routing.advice !== undefined) return trace;

  const found = await resolve(url.hostname);
  const ofNodes = nodes.flatMap(({ state, address }) => (state === 'down' || address === '' ? [] : address));
  const addresses = ('error' in found ? ofNodes : found).slice(0, addressesMax);
  const ask = (origin: URL): Promise<Parameters<typeof checkProxies>[1]> =>
    Promise.all(
      addresses.map(async (address) => ({
        address,
        outcome: await probe(new URL(healthPath, origin), address, signal),
      })),
    );
  const probed = await ask(url);
  checks.push(checkDns(url.hostname, found, overview, probed));
  if (addresses.length > 0) {
    const plain = isRedirected ? checkProxies(given, await ask(given), overview) : undefined;
    checks.push(plain?.advice === undefined ? checkProxies(url, probed, overview) : plain);
  }
  const answers = probed.map(({ outcome }) => outcome).filter(isProxy);
  if (url.protocol === 'https:')
    checks.push(checkCertificate(route, answers.find(({ untrusted }) => untrusted) ?? answers[0]));
  const proxy = probed.find(({ outcome }) => isProxy(outcome));
  checks.push(checkTask(route, proxy && (await probe(url, proxy.address, signal))));
  return trace;
}

export function drawUrlTrace({ url, checks }: UrlTrace, paint: Paint): string[] {
  const first = checks.find(({ advice }) => advice !== undefined);
  // A DNS failure may exist only on this machine, so it must not hide the advice for the fault that visitors get.
  const later = checks.filter(({ advice }) => first?.step === 'dns' && advice !== undefined && advice !== first.advice);
  const caveat = checks.some(({ isDegraded }) => isDegraded) ? ' for this request, but may fail for others' : '';
  return [
    ...checks.map(({ step, detail, advice, isUntested, isDegraded }) => {
      const passed = isDegraded ? paint('yellow', '!') : paint('green', '✓');
      const unfailed = isUntested ? paint('yellow', '?') : passed;
      const mark = advice === undefined ? unfailed : paint('red', '✗');
      return `${mark} ${step.padEnd('certificate'.length)}  ${detail}`;
    }),
    '',
    ...later.map(({ step, advice }) => `apart from DNS, the step "${step}" fails: ${advice}`),
    first === undefined ? `${url} works${caveat}` : `${url} fails at the step "${first.step}": ${first.advice}`,
  ];
}
