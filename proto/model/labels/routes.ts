import type { DomainRoute } from '../../gen/tallship/v1/DomainRoute.ts';
import type { HttpsMode } from '../../gen/tallship/v1/HttpsMode.ts';
import { formatRoute, parseRoute } from '../domain-name.ts';
import type { Labels, LabelType, Report } from './types.ts';

const routesMax = 100;

/** An invalid route is reported, and leaves the valid ones. */
export function routes(httpsOf: (labels: Labels) => HttpsMode): LabelType<DomainRoute[]> {
  return {
    expected: `up to ${routesMax} of "HOST" or "HOST/PATH", separated by commas or white space`,
    parse: (text, report, labels) => parseRoutes(text, httpsOf(labels), report),
  };
}

function parseRoutes(text: string, https: HttpsMode, report: Report): DomainRoute[] {
  const entries = text.split(/[\s,;]+/).filter((entry) => entry !== '');
  if (entries.length === 0) report(' is empty; set it to a name such as shop.example.org');
  if (entries.length > routesMax) report(` has more than ${routesMax} domains`);
  const found = new Map<string, DomainRoute>();
  for (const entry of entries.slice(0, routesMax)) {
    const route = parseEntry(entry, https);
    if ('problem' in route) report(`: invalid domain ${JSON.stringify(entry)}: ${route.problem}`);
    else found.set(formatRoute(route), route);
  }
  return [...found.values()];
}

/** A pasted URL is accepted if its scheme is one that the service is served on. */
function parseEntry(entry: string, https: HttpsMode): ReturnType<typeof parseRoute> {
  const [prefix = '', name = ''] = /^([a-z]+):\/\//i.exec(entry) ?? [];
  const scheme = name.toLowerCase();
  if (scheme === 'http' && https === 'HTTPS_REDIRECT')
    return { problem: 'remove http:// to serve HTTPS, or set tallship.domain.https to "off"' };
  if (scheme === 'https' && https === 'HTTPS_OFF')
    return { problem: 'remove https://, because tallship.domain.https is "off"' };
  if (!['', 'http', 'https'].includes(scheme))
    return { problem: `remove ${prefix}; only HTTP and WebSockets are routed` };
  return parseRoute(entry.slice(prefix.length));
}
