/**
 * Decides which writes and dry runs a credential that is limited to stacks may request. `authorizeCall` runs a check when the call arrives,
 * and again in each of the call's transactions, so a check must depend only on its arguments.
 */
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { RemovalPlan } from '../../../proto/gen/tallship/v1/RemovalPlan.ts';
import type { StackRevision } from '../../../proto/gen/tallship/v1/StackRevision.ts';
import type { SubmitDeploymentRequest } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { asksForUpgrade } from '../../../proto/model/data/database-upgrades.ts';
import { describeImageWrite, ownsImage } from '../../../proto/model/rights/image-rights.ts';
import { domainOptionsOf } from '../../../proto/model/routes/domain-labels.ts';
import { formatRoute } from '../../../proto/model/routes/domain-name.ts';
import { fieldOfKind, type Deployment } from '../../../proto/model/index.ts';
import { createdForLabel } from '../../../proto/model/labels/table.ts';
import { crashesSinceRelease } from '../../../proto/model/services/release-crashes.ts';
import { chooseRevision, lastWorking } from '../../../proto/model/stacks/revisions.ts';
import { hasDomain, type ScopedCredential } from '../../../proto/model/rights/rights.ts';
import { isStackName } from '../../../proto/model/rights/validate-scope.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { planRemoval, probationMs } from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { deploymentsOf, historyAtSubmission } from '../stacks/deployments.ts';
import { parseChange } from '../objects/object-change.ts';
import { listRevisions } from '../stacks/stack-history.ts';
import { owns, stackOfName } from './name-refusals.ts';
import { ownerOfSpec } from './ownership.ts';
import { requirePreviewRights } from './previews.ts';
import { adviseUpdate, describeRefusal, type Refusal } from './refusal.ts';
import { changeRefusals, deployedServiceRefusals, deployRefusals, revisionRefusals } from './request-refusals.ts';
import { denied, requireStackInScope, type Checks } from './rule.ts';
import { protectedImages } from './scoped-tunnel.ts';
import { visibleIndex } from './visibility.ts';

export const writeChecks: Checks = {
  Control: {
    Change(view, credential, request) {
      const changes = request.changes.map((change) =>
        withOwner(view, credential, withOwnTarget(view, credential, change)),
      );
      refuseAll(
        credential,
        changes.flatMap((change) => changeRefusals(view, credential.scope, change)),
      );
      return { ...request, changes };
    },
    SubmitDeployment(view, credential, request) {
      requireStack(credential, request.stack);
      // A transaction that finds the submission already stored changes nothing.
      if (storedSubmission(view, request) === undefined) checkSubmission(view, credential, request);
    },
    PlanDeployment(view, credential, { stack, desired, rollbackOnFailure = false, builds }) {
      requireStack(credential, stack);
      if (credential.role === 'deployer') checkBuilds(view, credential, builds);
      checkSubmission(view, credential, { stack, desired, options: { rollbackOnFailure } });
    },
    PlanVolumes(view, credential, { stack, services, dryRun }) {
      if (!dryRun) requireStack(credential, stack);
      refuseAll(credential, deployedServiceRefusals(view, credential.scope, services));
    },
    PlanRemoval: (_, credential, { stack }) => requireStack(credential, stack),
    UpdateStackVariables: (_, credential, { stack }) => requireStack(credential, stack),
  },
  Backups: {
    RunStackBackup: (_, credential, { stack }) => requireStack(credential, stack),
  },
  Jobs: {
    RunJob(view, credential, request) {
      const { scope } = credential;
      const service = find(visibleIndex(view, scope), 'SERVICE', request.id);
      if (!owns({ view, scope }, service)) throw denied(credential, `cannot run service ${service.spec.name}`);
      return { ...request, id: service.id };
    },
  },
  Ingress: {
    SetMaintenance(view, { scope }, { domains }) {
      for (const domain of domains) {
        const services = view.routedServices(domain.host);
        // The credential must own every service on the domain. If the domain has no service, it must be among the credential's domains
        // instead, because a maintenance page can outlast its route.
        if (services.length === 0 ? hasDomain(scope, domain.host) : services.every((one) => owns({ view, scope }, one)))
          continue;
        throw new AppError('notFound', `no service has the domain ${formatRoute(domain)}; see \`tsctl ingress ls\``);
      }
    },
  },
};

/** The deployment that an earlier attempt of this request has stored, if any. */
export function storedSubmission(view: View, { stack, requestId }: SubmitDeploymentRequest): Deployment | undefined {
  return deploymentsOf(view, stack).find((deployment) => deployment.requestId === requestId);
}

function requireStack(credential: ScopedCredential, stack: string): void {
  requireStackInScope(credential, stack);
  if (!isStackName(stack)) throw denied(credential, 'needs a stack name of letters, digits, _, . and -');
}

/**
 * Throws one `forbidden` error that lists the refusals. A read-only credential can only plan, so it is refused only what would show it data
 * outside its scope.
 */
function refuseAll(credential: ScopedCredential, refusals: readonly Refusal[]): void {
  const relevant = refusals.filter(
    ({ grant = '' }) => credential.role !== 'read-only' || !/^(key|port|domain|image):/.test(grant),
  );
  const lines = [...new Set(relevant.map(describeRefusal)), ...adviseUpdate(credential.name, relevant)];
  if (lines.length > 0) throw denied(credential, `cannot make this change:\n${lines.join('\n')}`);
}

/**
 * Checks that the scope owns the object of a change, and rewrites the change to name it by ID, so that the leader changes the object that
 * was checked.
 */
function withOwnTarget(view: View, credential: ScopedCredential, change: Change): Change {
  const { kind, action, object } = parseChange(change);
  if (kind !== 'SERVICE' && kind !== 'NETWORK' && kind !== 'SECRET' && kind !== 'CONFIG')
    throw denied(credential, `cannot change a ${kind.toLowerCase()}`);
  if (action === 'CREATE') return change;
  const { scope } = credential;
  const stored = find(visibleIndex(view, scope), kind, object.id);
  if (!owns({ view, scope }, stored))
    throw denied(credential, `can use ${kind.toLowerCase()} ${stored.spec.name}, but cannot change it`);
  return { ...change, object: { [fieldOfKind[kind]]: { ...object, id: stored.id } } };
}

/** Labels a network, secret or config that is created outside a deploy with the stack that owns it. An update keeps that label. */
function withOwner(view: View, { scope }: ScopedCredential, change: Change): Change {
  const { kind, action, object } = parseChange(change);
  if (kind !== 'NETWORK' && kind !== 'SECRET' && kind !== 'CONFIG') return change;
  if ((action !== 'CREATE' && action !== 'UPDATE') || ownerOfSpec(object.spec) !== undefined) return change;
  const stack =
    action === 'CREATE'
      ? stackOfName({ view, scope }, object.spec.name)
      : view.get(kind, object.id)?.spec.labels[createdForLabel];
  if (stack === undefined) return change;
  const spec = { ...object.spec, labels: { ...object.spec.labels, [createdForLabel]: stack } };
  return { ...change, object: { [fieldOfKind[kind]]: { ...object, spec } } };
}

/** Refuses the image names that a node would refuse to build. */
function checkBuilds(view: View, credential: ScopedCredential, tags: readonly string[]): void {
  if (tags.length === 0) return;
  const foreign = protectedImages(view, credential);
  const refused = tags.find((tag) => !ownsImage(credential.scope, tag, foreign));
  if (refused !== undefined) throw denied(credential, `cannot ${describeImageWrite(refused)}`);
}

type Submission = Omit<SubmitDeploymentRequest, 'requestId' | 'options' | 'onlySources'> & {
  readonly options: Pick<SubmitDeploymentRequest['options'], 'rollbackOnFailure'>;
};

/** Authorizes a submission or its dry run, including the revisions that its rollback may restore. */
function checkSubmission(view: View, credential: ScopedCredential, request: Submission): void {
  const { stack, desired, rollbackTo, removal, options, withData = false } = request;
  // Replacing data reads and sets aside what the services mount now, so the credential must be allowed their present specs too.
  if (withData || (desired !== undefined && (asksForUpgrade(desired) || desired.copiesData === true))) {
    const present = historyAtSubmission(view, stack, rollbackTo ?? 0).slice(-1);
    for (const one of present) refuseAll(credential, revisionRefusals(view, credential.scope, one));
  }
  if ((desired?.importing ?? desired?.freedPorts) !== undefined) throw denied(credential, 'cannot import a stack');
  if (desired !== undefined) {
    requirePreviewRights(view, credential, stack, desired);
    refuseAll(credential, deployRefusals(view, credential.scope, stack, desired));
  }
  if (removal?.confirmed !== undefined) checkRemoval(view, credential, stack, removal.confirmed);
  if (rollbackTo === undefined && !options.rollbackOnFailure) return;
  const history = historyAtSubmission(view, stack, rollbackTo ?? 0);
  const { revisions } = listRevisions(view, stack, history);
  const targets =
    rollbackTo === undefined ? fallbacksOf(view, stack, revisions) : [chosen(stack, revisions, rollbackTo)];
  for (const target of history.filter(({ summary }) => targets.some((one) => one?.revision === summary.revision)))
    refuseAll(credential, revisionRefusals(view, credential.scope, target));
}

function chosen(stack: string, revisions: readonly StackRevision[], rollbackTo: number): StackRevision {
  const choice = chooseRevision(stack, revisions, rollbackTo);
  if ('code' in choice) throw new AppError(choice.code, choice.message);
  return choice.target;
}

/**
 * The revisions to which a failed deploy may return. The leader chooses one later, and passes over a recent revision if it finds that
 * revision's domain down, or its tasks crashing.
 */
function fallbacksOf(view: View, stack: string, revisions: readonly StackRevision[]): (StackRevision | undefined)[] {
  const last = view.lookup('REVISION', 'stack', stack).at(-1);
  const hasDomains = view.lookup('SERVICE', 'stack', stack).some(({ spec }) => domainOptionsOf(spec.labels));
  const isCrashing = view
    .lookup('SERVICE', 'stack', stack)
    .some((service) => crashesSinceRelease(service, view.tasksOfService(service.id), Date.now()));
  const mayBePassedOver =
    isCrashing || (hasDomains && last !== undefined && Date.now() - last.createdAtMs <= probationMs);
  return [lastWorking(revisions), mayBePassedOver ? lastWorking(revisions.slice(0, -1)) : undefined];
}

/**
 * Refuses a stack removal that confirms volumes outside the stack. The leader deletes every confirmed copy, even if no label ties it to the
 * stack.
 */
function checkRemoval(view: View, credential: ScopedCredential, stack: string, confirmed: RemovalPlan): void {
  const plan = planRemoval(view, stack, []);
  const foreign = [...confirmed.volumes, ...confirmed.copies.map(({ source }) => source)].filter(
    (source) => !plan.volumes.includes(source),
  );
  refuseAll(
    credential,
    foreign.map((source) => ({ problem: `volumes: volume ${source} is not part of the stack` })),
  );
}
