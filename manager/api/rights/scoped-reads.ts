import type { CredentialScope } from '../../../proto/gen/tallship/v1/CredentialScope.ts';
import type { IngressOverviewInput } from '../../../proto/gen/tallship/v1/IngressOverview.ts';
import type { OpenProblemInput } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { hasStack, isGranted, type ScopedCredential } from '../../../proto/model/rights/rights.ts';
import { ownerOf } from '../../../proto/model/routes/routes.ts';
import { maintenanceNotes, stoppedNotes } from '../../health/index.ts';
import type { View } from '../../store/index.ts';
import { conceal } from './conceal.ts';
import { stackOfObject } from './ownership.ts';
import { requireStackInScope, type Rules } from './rule.ts';
import { withAllowedAdvice } from './scoped-advice.ts';
import { logReads } from './scoped-logs.ts';
import { objectReads } from './scoped-objects.ts';
import { usageReads } from './scoped-usage.ts';
import { volumeReads } from './scoped-volumes.ts';
import { isVolumeVisible, visibleIndex } from './visibility.ts';

/** The ingress settings that a scoped credential may read. The other settings describe the ACME account, or name other stacks' zones. */
const publicSettings = new Set(['acmeDirectory', 'skipDnsCheck', 'constraints', 'trustedProxies', 'proxyProtocol']);

/**
 * The kinds of node problems that every scoped credential sees. They affect all stacks, and are listed in place of the service problems
 * that they cause.
 */
const nodeProblems = new Set([
  'state-outdated',
  'node-down',
  'host-sick',
  'manager-unreachable',
  'disk-low',
  'pool-low',
  'link-down',
]);

/**
 * The rules for reads by a credential that is limited to stacks. The methods that describe the whole cluster have no rule on purpose, which
 * denies them: most telemetry, metrics, backups, restores, operations, certificates, floating IPs, notification targets and `Rebalance`.
 */
export const scopedReads: Rules = {
  Control: {
    ...objectReads,
    ...logReads,
    ...volumeReads,
    // A `data` grant also allows reading the stack's variables, because a preview needs the original's values, such as the password of the
    // database that it clones.
    GetStackVariables: (request, { next, credential }) =>
      next(isGranted(credential.scope, 'data', request.stack) ? request : requireStack(request, credential)),
    async ListPreviews(request, { next, credential: { scope } }) {
      const { previews = {} } = await next(request);
      return { previews: Object.fromEntries(Object.entries(previews).filter(([stack]) => hasStack(scope, stack))) };
    },
    async ListStackRevisions(request, { next, store, credential }) {
      const { revisions = [], ...rest } = await next(requireStack(request, credential));
      const view = store.view();
      return {
        ...rest,
        // Conceal every field except the user's own text, and what the stack's specs show anyway.
        revisions: revisions.map(({ message = '', images = {}, secrets = [], configs = [], ...written }) => ({
          ...conceal(view, credential.scope, written),
          message,
          images,
          secrets,
          configs,
        })),
      };
    },
    async *WatchDeployment(request, { next, store, credential }) {
      for await (const status of next(requireStack(request, credential)))
        yield conceal(store.view(), credential.scope, status);
    },
  },
  Telemetry: usageReads,
  Ingress: {
    async GetIngress(request, { next, store, credential: { scope } }) {
      const overview = await next(request);
      return narrowIngress(store.view(), scope, overview);
    },
    async *WatchIngress(request, { next, store, credential: { scope } }) {
      for await (const overview of next(request)) yield narrowIngress(store.view(), scope, overview);
    },
  },
  Notifications: {
    async ListProblems(request, { next, store, credential }) {
      const { scope } = credential;
      const isForAll = request.stack === '';
      const list = await next(isForAll ? request : requireStack(request, credential));
      const view = store.view();
      const visibleOf = (entries: readonly OpenProblemInput[] = []): OpenProblemInput[] =>
        entries.flatMap((entry) => narrowProblem(view, scope, entry) ?? []);
      const rootIds = new Set(visibleOf(list.problems).map(({ id }) => id));
      // The ID of a cause in another stack would name that stack or its service.
      const narrow = (entries?: readonly OpenProblemInput[]): OpenProblemInput[] =>
        visibleOf(entries)
          .map(({ causedBy, ...entry }) => ({ ...entry, ...(causedBy && rootIds.has(causedBy) && { causedBy }) }))
          .map((entry) => withAllowedAdvice(view, scope, entry));
      const entries = conceal(view, scope, {
        problems: narrow(list.problems),
        risks: narrow(list.risks),
        acknowledged: narrow(list.acknowledged),
        pending: narrow(list.pending),
        unchecked: list.unchecked ?? [],
      });
      return { ...entries, gap: list.gap ?? '', notes: isForAll ? notesOf(view, scope) : (list.notes ?? []) };
    },
  },
};

function requireStack<Request extends { readonly stack: string }>(
  request: Request,
  credential: ScopedCredential,
): Request {
  requireStackInScope(credential, request.stack);
  return request;
}

/**
 * Reduces a problem to the stacks and services in the scope, or returns undefined if it concerns none of them. One problem, such as a
 * failing proxy, may concern several stacks.
 */
function narrowProblem(view: View, scope: CredentialScope, whole: OpenProblemInput): OpenProblemInput | undefined {
  const { stacks: affectedStacks = [], serviceIds = [], volumes = [] } = whole.affected ?? {};
  const affected = {
    stacks: affectedStacks.filter((stack) => hasStack(scope, stack)),
    serviceIds: serviceIds.filter((id) => visibleIndex(view, scope).get('SERVICE', id) !== undefined),
    volumes: volumes.filter((source) => isVolumeVisible(view, scope, source)),
  };
  const problem = whole.affected === undefined ? whole : { ...whole, affected };
  if (nodeProblems.has(problem.kind ?? '')) return problem;
  const services = (problem.serviceIds ?? []).flatMap((id) => visibleIndex(view, scope).get('SERVICE', id) ?? []);
  const stacks = [problem.stack, ...services.map((service) => stackOfObject(view, service))];
  const stack = stacks.find((one) => hasStack(scope, one));
  return stack === undefined ? undefined : { ...problem, stack, serviceIds: services.map(({ id }) => id) };
}

function notesOf(view: View, scope: CredentialScope): string[] {
  const stacks = new Set(view.routedServices().map(({ spec }) => ownerOf(spec)));
  const isShown = (stack: string): boolean => hasStack(scope, stack);
  return [
    ...[...stacks].filter(isShown).flatMap((stack) => maintenanceNotes(view, stack)),
    ...stoppedNotes(view, isShown),
  ];
}

function narrowIngress(view: View, scope: CredentialScope, overview: IngressOverviewInput): IngressOverviewInput {
  const { settings = {}, routes = [], nodes = [] } = overview;
  return {
    settings: Object.fromEntries(Object.entries(settings).filter(([key]) => publicSettings.has(key))),
    routes: routes
      .filter(({ stack }) => hasStack(scope, stack))
      .map((route) => ({
        ...route,
        error: conceal(view, scope, route.error ?? ''),
        ...(route.verdict && { verdict: conceal(view, scope, route.verdict) }),
      })),
    nodes: conceal(view, scope, nodes),
  };
}
