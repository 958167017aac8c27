import { Command } from 'commander';
import type { IngressNodeStatus } from '../../../proto/gen/tallship/v1/IngressNodeStatus.ts';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { formatRoute, parseRoute } from '../../../proto/model/routes/domain-name.ts';
import { asJudged } from '../../../proto/model/routes/route-verdict.ts';
import { matchRoute } from '../../../proto/model/routes/routes.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { getIngress } from '../../client/ingress.ts';
import type { Context } from '../../context.ts';
import { withMissingVerdicts } from '../../legacy/route-verdicts.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { matcherOf } from '../../output/match.ts';
import { shortId } from '../../output/units.ts';
import { withFilters, type FilterFlags } from '../shared/filters.ts';
import { printInspected, withInspectFlags, type InspectFlags } from '../shared/inspect.ts';
import { isForReading, noteListed, problemsIfKnown } from '../shared/problems.ts';
import { expiryOf } from '../shared/urls.ts';

export const routeListing: Listing<RouteStatus> = {
  id: formatRoute,
  fields: { Verdict: (route) => asJudged(route).health },
  columns: [
    { title: 'DOMAIN', value: formatRoute },
    { title: 'SERVICE', value: ({ service, retained }) => (retained ? `${service} (old version)` : service) },
    { title: 'PORT', value: ({ port }) => String(port || ''), wide: true },
    { title: 'HEALTH', value: ({ health }) => health },
    { title: 'TASKS', value: ({ readyTasks, desiredTasks }) => `${readyTasks}/${desiredTasks}`, spare: 1 },
    {
      title: 'CERTIFICATE',
      value: ({ certificate, https }) => certificate?.state ?? (https === 'off' ? 'off' : ''),
      spare: 3,
    },
    { title: 'EXPIRES', value: expiryOf, spare: 2 },
    { title: 'ISSUER', value: ({ certificate }) => certificate?.issuer ?? '', wide: true },
    {
      title: 'ERROR',
      value: ({ error, certificate }) => [error, certificate?.error].filter(Boolean).join('; '),
      detail: true,
    },
    // OPTIONS is the last column, so that the positions of the other columns stay the same for scripts.
    { title: 'OPTIONS', value: ({ options }) => options.join(', '), detail: true },
  ],
};

const nodeListing: Listing<IngressNodeStatus> = {
  id: ({ id }, full) => shortId(id, full),
  columns: [
    { title: 'HOSTNAME', value: ({ hostname }) => hostname },
    { title: 'ADDRESS', value: ({ address }) => address },
    { title: 'STATE', value: ({ state }) => state },
    { title: 'ERROR', value: ({ error }) => error, detail: true },
  ],
};

export function listCommand(context: Context): Command {
  const command = new Command('ls')
    .alias('list')
    .description('List domains with their service, health and certificate');
  return withFilters(withListFlags(command)).action(async (flags: ListFlags & FilterFlags) => {
    const routes = await listRoutes(context);
    const rows = (isForReading(flags) ? routes.map(asJudged) : routes).filter(
      matcherOf(routeListing, flags.filter ?? []),
    );
    await printList(context.io, routeListing, rows, flags);
  });
}

export function nodesCommand(context: Context): Command {
  const command = new Command('nodes').description('List the nodes that serve domains, and the state of their proxies');
  return withListFlags(command).action(async (flags: ListFlags) => {
    await printList(context.io, nodeListing, (await getIngress(await context.control())).nodes, flags);
    await noteListed(context, ({ kind }) => kind.startsWith('proxy-'));
  });
}

export function inspectCommand(context: Context): Command {
  const command = new Command('inspect')
    .description('Show the routes of domains as JSON')
    .argument('<domain...>', 'a host for all of its routes, or a URL with a path for the one that serves it');
  return withInspectFlags(command).action(async (references: string[], flags: InspectFlags) => {
    const routes = await listRoutes(context);
    await printInspected(
      context,
      references.flatMap((reference) => findRoutes(routes, reference)),
      flags,
    );
  });
}

async function listRoutes(context: Context): Promise<readonly RouteStatus[]> {
  const { routes } = await getIngress(await context.control());
  return withMissingVerdicts(routes, () => problemsIfKnown(context));
}

function findRoutes(routes: readonly RouteStatus[], reference: string): RouteStatus[] {
  const wanted = parseRoute(reference.replace(/^https?:\/\//i, '').replace(/[?#].*/s, ''));
  if ('problem' in wanted)
    throw new AppError('invalid', `invalid domain ${JSON.stringify(reference)}: ${wanted.problem}`);
  const own = routes.filter(({ host }) => host === wanted.host);
  if (wanted.path === '' && own.length > 0) return own;
  const match = matchRoute(
    routes.filter(({ health }) => health !== 'inactive'),
    wanted.host,
    wanted.path,
  );
  if (match !== undefined) return [match];
  throw new AppError('notFound', `no service has the domain ${formatRoute(wanted)}; see \`tsctl ingress ls\``);
}
