/** The service labels that route a domain to a service. */
import type { DomainOptions } from '../gen/tallship/v1/DomainOptions.ts';
import type { DomainRoute } from '../gen/tallship/v1/DomainRoute.ts';
import type { HttpsMode } from '../gen/tallship/v1/HttpsMode.ts';
import { closestWord } from '../base/closest-word.ts';
import { canaryLabels, parseCanary, problemsOfCanaryLabels } from './canary.ts';
import { formatRoute, parseRoute } from './domain-name.ts';

type Labels = Readonly<Record<string, string>>;

export const domainLabel = 'tallship.domain';
export const domainPortLabel = `${domainLabel}.port`;

const suffixes = ['', '.port', '.https', '.sticky', '.access-log', '.strip-prefix'];
const known = [...suffixes.map((suffix) => domainLabel + suffix), ...canaryLabels];
const routesMax = 100;

const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1'].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
]);

const httpsModes: ReadonlyMap<string, HttpsMode> = new Map([
  ...[...booleans].map(([word, isOn]) => [word, isOn ? 'HTTPS_REDIRECT' : 'HTTPS_OFF'] as const),
  ['redirect', 'HTTPS_REDIRECT'],
  ['optional', 'HTTPS_OPTIONAL'],
]);

export interface DomainLabels {
  /** What is valid of the labels. Undefined without a valid route. */
  readonly options: DomainOptions | undefined;
  readonly problems: readonly string[];
}

/** Includes misspellings such as `tallship.domains` and `tallship.port`, which would otherwise do nothing. `tallship.host` is a label of its own. */
export function isDomainLabel(key: string): boolean {
  const name = key.trim().toLowerCase();
  if (/^tallship[._-](domain|(hosts|hostnames?|port|https|sticky|url)$)/.test(name)) return true;
  const start = name.split('.').slice(0, 2).join('.');
  const [first = '', second = ''] = start.split('.');
  return closestWord(first, ['tallship'], 2) !== undefined && closestWord(second, ['domain'], 2) !== undefined;
}

export function pickDomainLabels(labels: Labels): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => isDomainLabel(key)));
}

export function withoutDomainLabels(labels: Labels): Record<string, string> {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !isDomainLabel(key)));
}

export function parseDomainLabels(labels: Labels): DomainLabels {
  const keys = Object.keys(labels).filter(isDomainLabel);
  const problems = keys.filter((key) => !known.includes(key)).map(unknownLabel);
  const text = labels[domainLabel];
  if (text === undefined) {
    const strays = keys.length === 1 ? `label ${keys.join()} needs` : `labels ${keys.toSorted().join(', ')} need`;
    if (keys.length > 0 && problems.length === 0)
      problems.push(`${strays} the label ${domainLabel}; set or remove them together`);
    return { options: undefined, problems };
  }
  const read = <T>(suffix: string, expected: string, parse: (word: string) => T | undefined): T | undefined => {
    const given = labels[domainLabel + suffix];
    const value = given === undefined ? undefined : parse(given.trim().toLowerCase());
    if (given !== undefined && value === undefined)
      problems.push(`label ${domainLabel}${suffix} must be ${expected}, not ${JSON.stringify(given)}`);
    return value;
  };
  const flag = (suffix: string): boolean => read(suffix, '"true" or "false"', (word) => booleans.get(word)) ?? false;
  const https = read('.https', '"redirect", "optional" or "off"', (word) => httpsModes.get(word)) ?? 'HTTPS_REDIRECT';
  const canary = parseCanary(labels);
  problems.push(...problemsOfCanaryLabels(labels));
  const options: DomainOptions = {
    routes: parseRoutes(text, https, problems),
    port: read('.port', 'the port on which the container listens, from 1 to 65535', parsePort) ?? 0,
    https,
    sticky: flag('.sticky'),
    accessLog: flag('.access-log'),
    stripPrefix: flag('.strip-prefix'),
    ...(canary && { canary }),
  };
  if (options.stripPrefix && problems.length === 0 && options.routes.every(({ path }) => path === ''))
    problems.push(`label ${domainLabel}.strip-prefix needs a domain with a path, such as example.org/api`);
  return { options: options.routes.length > 0 ? options : undefined, problems };
}

function unknownLabel(key: string): string {
  const name = key.trim().toLowerCase();
  const last = name.split(/[._-]/).at(-1) ?? '';
  if (name.startsWith(domainLabel) && /:\s/.test(name))
    return `unknown label ${JSON.stringify(key)}; in a list of labels, write KEY=VALUE`;
  const guess =
    known.find((one) => one.endsWith(`.${last}`)) ??
    (/^tallship.(host|url)/.test(name) ? domainLabel : closestWord(name, known, 3));
  const advice = guess === undefined ? `use one of ${known.join(', ')}` : `did you mean ${guess}?`;
  return `unknown label ${JSON.stringify(key)}; ${advice}`;
}

function parsePort(word: string): number | undefined {
  const port = Number(/^(\d{1,5})(\/tcp)?$/.exec(word)?.[1]);
  return port >= 1 && port <= 65_535 ? port : undefined;
}

function parseRoutes(text: string, https: HttpsMode, problems: string[]): DomainRoute[] {
  const entries = text.split(/[\s,;]+/).filter((entry) => entry !== '');
  if (entries.length === 0) problems.push(`label ${domainLabel} is empty; set it to a name such as shop.example.org`);
  if (entries.length > routesMax) problems.push(`label ${domainLabel} has more than ${routesMax} domains`);
  const routes = new Map<string, DomainRoute>();
  for (const entry of entries.slice(0, routesMax)) {
    const route = parseEntry(entry, https);
    if ('problem' in route)
      problems.push(`label ${domainLabel}: invalid domain ${JSON.stringify(entry)}: ${route.problem}`);
    else routes.set(formatRoute(route), route);
  }
  return [...routes.values()];
}

/** A pasted URL is accepted if its scheme is one that the service is served on. */
function parseEntry(entry: string, https: HttpsMode): ReturnType<typeof parseRoute> {
  const [prefix = '', name = ''] = /^([a-z]+):\/\//i.exec(entry) ?? [];
  const scheme = name.toLowerCase();
  if (scheme === 'http' && https === 'HTTPS_REDIRECT')
    return { problem: `remove http:// to serve HTTPS, or set ${domainLabel}.https to "off"` };
  if (scheme === 'https' && https === 'HTTPS_OFF')
    return { problem: `remove https://, because ${domainLabel}.https is "off"` };
  if (!['', 'http', 'https'].includes(scheme))
    return { problem: `remove ${prefix}; only HTTP and WebSockets are routed` };
  return parseRoute(entry.slice(prefix.length));
}
