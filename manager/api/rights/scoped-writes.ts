import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { domainOptionsOf } from '../../../proto/model/routes/domain-labels.ts';
import { hasStack } from '../../../proto/model/rights/rights.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { statusOf } from '../../deployments/index.ts';
import { dataOf } from '../../volumes/inventory/data-inventory.ts';
import { conceal, concealText } from './conceal.ts';
import type { RuleCall, Rules } from './rule.ts';
import { withConcealedMessages } from './scoped-objects.ts';
import { isUserVisible, userNamesOf, withVisibleUsers } from './scoped-volumes.ts';
import { storedSubmission } from './write-checks.ts';

/**
 * The writes and dry runs that a credential that is limited to stacks may call. `write-checks.ts` authorizes each request, and these rules
 * conceal other stacks in the response.
 */
export const scopedWrites: Rules = {
  Control: {
    async Change(request, call) {
      const specs = request.changes.flatMap(({ object }) => object.service?.spec ?? []);
      const [before, { scope }] = [call.store.view(), call.credential];
      const { objects = [], warnings = [] } = await concealingErrors(call, request, specs);
      const after = call.store.view();
      const services = objects.flatMap(({ service }) => after.get('SERVICE', service?.id ?? '') ?? []);
      const users = services.flatMap((one) => dataOf(one, after)).flatMap(({ source }) => userNamesOf(after, source));
      const shown = objects.map((object) => withConcealedMessages(before, scope, object));
      return { objects: shown, warnings: conceal(before, scope, warnings, users) };
    },
    async SubmitDeployment(request, call) {
      const view = call.store.view();
      // Answer a retry here, because its specs were not checked, and so the leader must not even probe the hosts for them.
      const stored = storedSubmission(view, request);
      const status = stored ? statusOf(view, stored) : await concealingErrors(call, request, request.desired?.services);
      return conceal(view, call.credential.scope, status);
    },
    PlanDeployment: async (request, call) =>
      conceal(
        call.store.view(),
        call.credential.scope,
        await concealingErrors(call, request, request.desired.services),
      ),
    async PlanVolumes(request, call) {
      const { volumes = [], ...texts } = await concealingErrors(call, request);
      const [view, { scope }] = [call.store.view(), call.credential];
      const users = volumes.flatMap(({ source = '' }) => userNamesOf(view, source));
      const visible = volumes.map(({ copies = [], ...volume }) => ({
        ...volume,
        copies: copies.map((copy) => withVisibleUsers(view, scope, copy)),
      }));
      return { ...conceal(view, scope, texts, users), volumes: visible };
    },
    async PlanRemoval(request, { next, credential, store }) {
      const { copies = [], kept = [], ...plan } = await next(request);
      const view = store.view();
      const visible = copies.map((copy) => withVisibleUsers(view, credential.scope, copy));
      return { ...plan, copies: visible, kept: conceal(view, credential.scope, kept) };
    },
    UpdateStackVariables: (request, { next }) => next(request),
  },
  Backups: {
    async RunStackBackup(request, call) {
      const { scope } = call.credential;
      const { items = [], ...run } = await concealingErrors(call, request);
      const view = call.store.view();
      // A granted volume names its users in other stacks, and its labels name its owner. Retention concerns the whole repository.
      const own = items.map((item) => ({
        ...item,
        stacks: item.stacks?.filter((stack) => hasStack(scope, stack)) ?? [],
        services:
          item.services?.filter((name) => isUserVisible(view, scope, name, item.sources?.[0]?.source ?? '')) ?? [],
        sources: item.sources?.map((source) => ({ ...source, labels: {}, options: {} })) ?? [],
      }));
      return conceal(view, scope, { ...run, items: own, retentionError: '' });
    },
  },
  Jobs: {
    RunJob: (request, { next }) => next(request),
  },
  Ingress: {
    SetMaintenance: (request, call) => concealingErrors(call, request),
  },
};

/**
 * Runs the call, and conceals other stacks' names in its error message. The domains of the `written` specs stay readable, because the
 * caller sent them.
 */
async function concealingErrors<Input, Output>(
  call: RuleCall<Input, Output>,
  request: Input,
  written: readonly ServiceSpec[] = [],
): Promise<Awaited<Output>> {
  try {
    return await call.next(request);
  } catch (error) {
    if (!(error instanceof AppError)) throw error;
    const hosts = written.flatMap(({ labels }) => domainOptionsOf(labels)?.routes.map(({ host }) => host) ?? []);
    const { mentions = [] } = error;
    const message = concealText(call.store.view(), call.credential.scope, error.message, { mentions, known: hosts });
    throw new AppError(error.reason ?? error.code, message, error);
  }
}
