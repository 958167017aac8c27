/** Reports the URLs and certificates of services with a domain at the end of a deploy. */
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { optionsOf } from '../../../proto/model/services/service-options.ts';
import { inStack } from '../../../proto/model/stacks/stack.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note, printMessage } from '../../base/io.ts';
import { getIngress, nextIngress } from '../../client/ingress.ts';
import type { Context } from '../../context.ts';

/** How long a deploy waits for the proxies and for new certificates. Let's Encrypt usually needs a few seconds. */
const waitMsMax = 30_000;

export function expiryOf({ certificate }: RouteStatus): string {
  return certificate?.expiresAtMs ? new Date(certificate.expiresAtMs).toISOString().slice(0, 10) : '';
}

/** A route's URL. The scheme is `http` unless the domain is known to have a certificate, because the proxy answers HTTP either way. */
export function urlOf(route: RouteStatus): string {
  return `${route.certificate?.expiresAtMs ? 'https' : 'http'}://${formatRoute(route)}`;
}

export function isDown({ health }: RouteStatus): boolean {
  return health === 'down';
}

export function describeDown(routes: readonly RouteStatus[]): string {
  return `visitors of ${routes.map(formatRoute).join(', ')} get errors; see \`tsctl ingress ls\``;
}

/** Whether a route is down although its service should have tasks. A service that is scaled to 0 is down on purpose. */
export function isBroken(route: RouteStatus): boolean {
  return isDown(route) && route.desiredTasks > 0;
}

export interface UrlOptions {
  readonly quiet?: boolean | undefined;
  /** Whether to report at once on a domain that has no certificate yet. */
  readonly skipsCertificates?: boolean;
  /** How long to wait for a broken route to recover. */
  readonly recoveryMs?: number;
  /** Whether to warn only of the routes that are down, and not of lesser problems such as a missing certificate. */
  readonly isBrief?: boolean;
}

/**
 * Waits briefly for the proxies and for first certificates, prints the services' URLs and returns their routes. If a route is down, the last
 * line says so. Never fails.
 */
export async function reportUrls(
  context: Context,
  specs: readonly ServiceSpec[],
  options: UrlOptions = {},
): Promise<RouteStatus[]> {
  const { io } = context;
  const names = specs.filter((spec) => optionsOf(spec).domain !== undefined).map(({ name }) => name);
  if (names.length === 0) return [];
  try {
    const routes = await settledRoutes(context, names, options);
    for (const route of options.isBrief ? routes.filter(isDown) : routes) {
      const problems = [route.error, route.certificate?.error].filter(Boolean);
      for (const problem of problems) note(io, `warning: ${formatRoute(route)}: ${problem}`);
    }
    for (const route of options.quiet ? [] : routes) {
      printMessage(io, `${urlOf(route)} -> ${route.service}${certificateText(route)}`);
      if (route.certificate?.expiresAtMs === 0 && hasPassword(route, specs))
        note(
          io,
          `note: ${formatRoute(route)} asks for its password only over HTTPS, so this URL redirects to https://${formatRoute(route)}; until the domain has a certificate, browsers warn of that page, and curl needs -k`,
        );
    }
    if (routes.some(isDown)) note(io, `warning: ${describeDown(routes.filter(isDown))}`);
    return routes;
  } catch (error) {
    note(io, `note: the domains were not checked: ${toAppError(error).message}; see \`tsctl ingress ls\``);
    return [];
  }
}

/** Warns of a stack's domains that are down, and returns its routes. Stopped services are left out, because they are down on purpose. */
export async function warnOfDomains(context: Context, stack: string, options: UrlOptions = {}): Promise<RouteStatus[]> {
  const services = await (await context.control()).list('SERVICE', inStack(stack));
  const specs = services.filter(({ stopped }) => !stopped).map(({ spec }) => spec);
  return reportUrls(context, specs, { quiet: true, skipsCertificates: true, ...options });
}

/** Waits briefly until the proxies have the services' present routes, such as a restored password. Never fails. */
export async function awaitProxies(context: Context, specs: readonly ServiceSpec[]): Promise<void> {
  const names = specs.filter((spec) => optionsOf(spec).domain !== undefined).map(({ name }) => name);
  if (names.length === 0) return;
  // The change is already made, so a failed request is no reason to fail.
  await settledRoutes(context, names, { quiet: true, skipsCertificates: true }).catch(() => undefined);
}

/** Waits briefly until the proxies have a stack's routes after a rollback, and have dropped those of the `undone` specs. Never fails. */
export async function awaitStackProxies(
  context: Context,
  stack: string,
  undone: readonly ServiceSpec[] = [],
): Promise<void> {
  const services = await (await context.control()).list('SERVICE', inStack(stack)).catch(() => []);
  await awaitProxies(context, [...undone, ...services.map(({ spec }) => spec)]);
}

async function settledRoutes(
  context: Context,
  names: readonly string[],
  { quiet = false, skipsCertificates = false, recoveryMs = 0 }: UrlOptions,
): Promise<RouteStatus[]> {
  const control = await context.control();
  const startMs = context.io.clock.now();
  let isAnnounced = quiet;
  for (let overview = await getIngress(control); ;) {
    const { routes: all, nodes } = overview;
    const routes = all.filter(({ service, retained }) => names.includes(service) && !retained);
    const hasProxy = nodes.some(({ state, error }) => state === 'serving' || error === '');
    const isPending =
      hasProxy && !skipsCertificates && routes.some(({ certificate }) => certificate?.state === 'pending');
    const isSettled =
      !isPending && !routes.some(({ probing }) => probing) && nodes.every(({ state }) => state !== 'updating');
    const waitedMs = context.io.clock.now() - startMs;
    const mayRecover = hasProxy && routes.some(isBroken) && waitedMs < recoveryMs;
    if ((isSettled || waitedMs >= waitMsMax) && !mayRecover) return routes;
    if (isPending && !isAnnounced) note(context.io, 'waiting for certificates');
    isAnnounced ||= isPending;
    overview = await nextIngress(control, overview, (mayRecover ? recoveryMs : waitMsMax) - waitedMs);
  }
}

function hasPassword(route: RouteStatus, specs: readonly ServiceSpec[]): boolean {
  return specs
    .flatMap((spec) => optionsOf(spec).domain?.routes ?? [])
    .some((one) => formatRoute(one) === formatRoute(route) && one.passwordSecret !== undefined);
}

function certificateText(route: RouteStatus): string {
  const { certificate } = route;
  if (certificate === undefined) return '';
  if (certificate.expiresAtMs === 0)
    return certificate.state === 'unavailable' ? ' (no certificate)' : ' (no certificate yet; see `tsctl ingress ls`)';
  return ` (certificate ${certificate.state === 'expired' ? 'expired on' : 'valid until'} ${expiryOf(route)})`;
}
