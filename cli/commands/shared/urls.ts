/** Reports the URLs and certificates of services with a domain at the end of a deploy. */
import { sleep, systemClock } from '../../../proto/base/clock.ts';
import type { IngressOverview } from '../../../proto/gen/tallship/v1/IngressOverview.ts';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { optionsOf } from '../../../proto/model/services/service-options.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import { note, printMessage } from '../../base/io.ts';
import { getIngress } from '../../client/ingress.ts';
import type { Context } from '../../context.ts';

/** How long a deploy waits for the proxies and for new certificates. Let's Encrypt usually needs a few seconds. */
const waitMsMax = 30_000;
const pollPeriodMs = 250;

export function expiryOf({ certificate }: RouteStatus): string {
  return certificate?.expiresAtMs ? new Date(certificate.expiresAtMs).toISOString().slice(0, 10) : '';
}

/** A route's URL. The scheme is `http` until the domain has a certificate. */
export function urlOf(route: RouteStatus): string {
  return `${route.certificate?.expiresAtMs ? 'https' : 'http'}://${formatRoute(route)}`;
}

export function isDown({ health }: RouteStatus): boolean {
  return health === 'down';
}

export function describeDown(routes: readonly RouteStatus[]): string {
  return `visitors of ${routes.map(formatRoute).join(', ')} get errors; see \`tsctl ingress ls\``;
}

/**
 * Waits briefly for the proxies and for first certificates, prints the services' URLs and returns their routes. If a route is down, the last
 * line says so. Never fails.
 */
export async function reportUrls(
  context: Context,
  specs: readonly ServiceSpec[],
  isQuiet = false,
): Promise<RouteStatus[]> {
  const { io } = context;
  const names = specs.filter((spec) => optionsOf(spec).domain !== undefined).map(({ name }) => name);
  if (names.length === 0) return [];
  try {
    const routes = await settledRoutes(context, names, isQuiet);
    for (const route of routes) {
      const problems = [route.error, route.certificate?.error].filter(Boolean);
      for (const problem of problems) note(io, `warning: ${formatRoute(route)}: ${problem}`);
    }
    if (!isQuiet)
      for (const route of routes) printMessage(io, `${urlOf(route)} -> ${route.service}${certificateText(route)}`);
    if (routes.some(isDown)) note(io, `warning: ${describeDown(routes.filter(isDown))}`);
    return routes;
  } catch (error) {
    note(io, `note: the domains were not checked: ${toAppError(error).message}; see \`tsctl ingress ls\``);
    return [];
  }
}

async function settledRoutes(context: Context, names: readonly string[], isQuiet: boolean): Promise<RouteStatus[]> {
  const control = await context.control();
  const deadlineMs = systemClock.now() + waitMsMax;
  let isAnnounced = isQuiet;
  for (;;) {
    const { routes: all, nodes }: IngressOverview = await getIngress(control);
    const routes = all.filter(({ service, retained }) => names.includes(service) && !retained);
    const hasProxy = nodes.some(({ error }) => error === '');
    const isPending = hasProxy && routes.some(({ certificate }) => certificate?.state === 'pending');
    const isSettled =
      !isPending && !routes.some(({ probing }) => probing) && nodes.every(({ state }) => state !== 'updating');
    if (isSettled || systemClock.now() >= deadlineMs) return routes;
    if (isPending && !isAnnounced) note(context.io, 'waiting for certificates');
    isAnnounced ||= isPending;
    await sleep(systemClock, pollPeriodMs, context.io.signal);
  }
}

function certificateText(route: RouteStatus): string {
  const { certificate } = route;
  if (certificate === undefined) return '';
  if (certificate.expiresAtMs === 0)
    return certificate.state === 'unavailable' ? ' (no certificate)' : ' (no certificate yet; see `tsctl ingress ls`)';
  return ` (certificate ${certificate.state === 'expired' ? 'expired on' : 'valid until'} ${expiryOf(route)})`;
}
