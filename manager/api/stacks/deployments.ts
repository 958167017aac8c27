import assert from 'node:assert/strict';
import type { DeploymentKind } from '../../../proto/gen/tallship/v1/DeploymentKind.ts';
import type { DeploymentStatus } from '../../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { LifecycleRequest } from '../../../proto/gen/tallship/v1/LifecycleRequest.ts';
import type { RemovalRequest } from '../../../proto/gen/tallship/v1/RemovalRequest.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { SubmitDeploymentRequest } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { asksForUpgrade } from '../../../proto/model/data/database-upgrades.ts';
import { suggest } from '../../../proto/model/health/remedy.ts';
import { describeNextSteps } from '../../../proto/model/health/task-advice.ts';
import type { Deployment } from '../../../proto/model/index.ts';
import { isRelease, isRollback, kindOf } from '../../../proto/model/stacks/deployment.ts';
import { chooseRevision } from '../../../proto/model/stacks/revisions.ts';
import { withStarts } from '../../../proto/model/stacks/stack-changes.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { repeated } from '../../../proto/model/validate-name.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import {
  adaptedStack,
  applyDecision,
  beginRemoval,
  beginRollback,
  changesFor,
  deployChanges,
  DeploymentDraft,
  deploySteps,
  expectationOf,
  hasMovedData,
  lifecycleSteps,
  needsOwnRevision,
  dataLeftWarningsOf,
  ofKind,
  recordInputs,
  copyConflictOf,
  returnedSources,
  versionConflictOf,
  statusOf,
  suggestRollbackWithData,
  supersede,
} from '../../deployments/index.ts';
import { isScaledToZero } from '../../../proto/model/services/stop-rule.ts';
import { rejectedReleaseWarnings } from '../../orchestrator/index.ts';
import { previewProblems, recordPreview, requireClonable } from '../../previews/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import type { PastRequests } from '../../routes/index.ts';
import {
  clusterVersion,
  previewTransaction,
  type NewObject,
  type Store,
  type Transaction,
  type View,
} from '../../store/index.ts';
import { slotThatMounts } from '../../volumes/inventory/spec-mounts.ts';
import { requireUpgraded } from '../cluster/feature-gate.ts';
import { refuse } from '../objects/object-change.ts';
import { refuseImportConflict } from './imports.ts';
import { checkRollbackData } from './plan-deploy.ts';
import { rehearse } from '../objects/rehearse.ts';
import {
  listRevisions,
  recordCrashLoops,
  recordRevision,
  servicesOfStack,
  unverifiedServices,
} from './stack-history.ts';
import { stackWriter } from './stack-writer.ts';
import { refuseLockedOverrides } from './variable-locks.ts';

/** How many deployments are kept for each stack. Finished ones are kept so that a client that was disconnected still learns the outcome. */
const deploymentsMax = 10;
/** After this long, a stack that still exists keeps only its newest deployment and its `latestRelease`. */
const retentionMs = 24 * 3600_000;

type Raft = Pick<RaftNode, 'status'>;

/** Thrown to abort the transaction of a rollback that is refused, while keeping its status for the response. */
class RefusedRollback extends Error {
  readonly status: DeploymentStatus;

  constructor(status: DeploymentStatus) {
    super(status.rollback?.error?.message);
    this.status = status;
  }
}

/**
 * Stores a new deployment and returns its status. Repeating a request ID has no further effect. A refused rollback is not stored, and is
 * returned as failed with the number 0. `checksLocks` is for clients' requests, because a restore deploys the values of its backup.
 */
export async function submitDeployment(
  store: Store,
  raft: Raft,
  request: SubmitDeploymentRequest,
  actor: string,
  { checksLocks = false, requests }: { checksLocks?: boolean; requests?: PastRequests | undefined } = {},
): Promise<DeploymentStatus> {
  if (clusterVersion(store.view()) < 3)
    throw new AppError('unsupported', 'the managers are too old to carry out deploys; upgrade all of them');
  if (request.removal !== undefined && clusterVersion(store.view()) < 4)
    throw new AppError('unsupported', 'the managers are too old to remove a stack; upgrade all of them');
  refuse(problemsOf(request));
  const submitted = (view: View): Deployment | undefined =>
    deploymentsOf(view, request.stack).find(({ requestId }) => requestId === request.requestId);
  try {
    await store.update((tx) => {
      if (submitted(tx.view) !== undefined) return;
      if (checksLocks) refuseLockedOverrides(tx.view, request.stack, request.desired);
      if (request.removal !== undefined) startRemoval(tx, raft, { ...request, removal: request.removal }, actor);
      else if (request.lifecycle !== undefined)
        startLifecycle(tx, raft, { ...request, lifecycle: request.lifecycle }, actor);
      else if (request.desired === undefined) startRollback(tx, raft, request, actor, requests);
      else startDeploy(tx, raft, { ...request, desired: adaptedStack(tx.view, request.stack, request.desired) }, actor);
      trim(tx, request.stack);
    }, actor);
  } catch (error) {
    if (error instanceof RefusedRollback) return { ...error.status, number: 0 };
    throw error;
  }
  const view = store.view();
  const deployment = submitted(view);
  if (deployment === undefined)
    throw new AppError('internal', `the deployment of stack ${request.stack} was not stored`);
  return statusOf(view, deployment);
}

/** The stored deployments of a stack, oldest first. */
export function deploymentsOf(view: View, stack: string): Deployment[] {
  return view.lookup('DEPLOYMENT', 'stack', stack);
}

/**
 * The newest deployment that is not a stop, start or restart. It is kept however many of those follow, because `stack wait` reports its
 * outcome, and the next deploy is compared with the routes that worked before it.
 */
export function latestRelease(deployments: readonly Deployment[]): Deployment | undefined {
  return deployments.findLast((one) => kindOf(one) !== 'KIND_LIFECYCLE');
}

function problemsOf(request: SubmitDeploymentRequest): string[] {
  const { stack, requestId, options, desired, rollbackTo, lifecycle, removal, withData = false } = request;
  return [
    ...(stack === '' || /\p{Cc}/u.test(stack) ? ['a deployment needs a stack name without control characters'] : []),
    ...(requestId === '' || requestId.length > 64 ? ['a deployment needs a request ID of 1 to 64 characters'] : []),
    ...([desired, rollbackTo, lifecycle, removal].filter((one) => one !== undefined).length !== 1
      ? [
          'a deployment needs either a desired stack or a revision to roll back to, or services to start, stop or remove',
        ]
      : []),
    ...(withData && rollbackTo === undefined ? ['only a rollback can restore a checkpoint'] : []),
    ...(request.onlySources.length > 0 && !withData ? ['only a rollback with data can name the data to restore'] : []),
    ...(options.detach && (withData || (desired && asksForUpgrade(desired)) || desired?.copiesData)
      ? ['a deployment that replaces data cannot be detached']
      : []),
    ...(options.timeoutMs < 0 ? ['the timeout is negative'] : []),
    ...(options.rollbackOnFailure && desired === undefined ? ['a rollback cannot be rolled back on failure'] : []),
    ...(desired === undefined ? [] : problemsOfStack(stack, desired)),
  ];
}

function problemsOfStack(
  stack: string,
  { services, networks, secrets, configs, groups, upgradedServices }: DesiredStack,
): string[] {
  const names = services.map(({ name }) => name);
  const foreign = [...services, ...networks, ...secrets, ...configs].filter(
    ({ labels }) => labels[stackLabel] !== stack,
  );
  const groupOf = new Map(groups.flatMap((group, index) => group.services.map((name) => [name, index] as const)));
  const unmet = groups.flatMap(({ dependencies }, index) =>
    dependencies.filter(
      ({ name, until }) =>
        !names.includes(name) ||
        (groupOf.get(name) ?? -1) >= index ||
        !['UNTIL_STARTED', 'UNTIL_HEALTHY', 'UNTIL_COMPLETED'].includes(until),
    ),
  );
  return [
    ...foreign.map(({ name }) => `${name} lacks the label ${stackLabel}=${stack}`),
    ...repeated(names).map((name) => `service ${name} is listed twice`),
    ...upgradedServices
      .filter((name) => !names.includes(name))
      .map((name) => `the upgraded service ${name} is not listed`),
    ...unmet.map(
      ({ name }) =>
        `the dependency on ${name} must wait for a service of an earlier group to start, be healthy or complete`,
    ),
  ];
}

function startDeploy(
  tx: Transaction,
  raft: Raft,
  request: SubmitDeploymentRequest & { readonly desired: DesiredStack },
  actor: string,
): void {
  const { view } = tx;
  const { stack, desired, options } = request;
  const writer = stackWriter(raft);
  refuse(previewProblems(view, stack, desired));
  requireClonable(view, stack, desired);
  refuseImportConflict(view, stack, desired);
  const transactions = deployChanges(view, stack, desired);
  requireUpgraded(
    view,
    transactions.flatMap(({ changes }) => changes),
  );
  const after = rehearse(view, [
    (scratch) => recordPreview(scratch, stack, desired),
    ...transactions.map((one) => (scratch: Transaction) => void writer.change(scratch, one.changes, one.remainder)),
  ]);
  const unverified = unverifiedServices(view, stack, tx.nowMs);
  const { plan, data, steps, optionalServices } = deploySteps(view, stack, desired, {
    detach: options.detach,
    rerunsExited: options.rerunsExited,
    unverified,
  });
  const warnings = [...cancelledDataChange(view, stack), ...rejectedReleaseWarnings(view, after, desired.services)];
  takeOver(tx, raft, stack, { by: `a later deploy by ${actor}`, keep: 0 });
  const updated = plan.services.flatMap(
    ({ action, name }) => (action === 'update' && view.byName('SERVICE', name)) || [],
  );
  recordCrashLoops(tx, stack, updated);
  recordInputs(tx, stack, desired);
  recordPreview(tx, stack, desired);
  writer.change(tx, data);
  const services = desired.services
    .flatMap(({ name }) => view.byName('SERVICE', name) ?? [])
    .map((service) =>
      expectationOf(service, unverified.includes(service.spec.name) ? service.specVersion : view.version),
    );
  const common = newDeployment(tx, 'KIND_DEPLOY', request, actor);
  // If the deploy omits a service whose spec has not been seen to work, record the revision as unverified, because a revision holds the
  // whole stack.
  const isPartial = desired.omittedServices
    .flatMap((name) => view.byName('SERVICE', name) ?? [])
    .some(({ spec, stopped }) => unverified.includes(spec.name) && !stopped && !isScaledToZero(spec));
  for (const { id } of clusterVersion(view) >= 4 ? services : [])
    if (tx.get('SERVICE', id)?.stopped) tx.patch('SERVICE', id, { awaitedDeployment: nextNumber(view, stack) });
  tx.create('DEPLOYMENT', {
    ...common,
    status: {
      ...common.status,
      ...(desired.importing && { importing: desired.importing }),
      warnings,
      changes: changesFor(withStarts(plan, view.list('SERVICE')), desired.prune),
    },
    steps: steps.map((step) => (isPartial && step.status === 'healthy' ? { ...step, status: 'unverified' } : step)),
    services,
    optionalServices: [...optionalServices],
  });
}

function startLifecycle(
  tx: Transaction,
  raft: Raft,
  request: SubmitDeploymentRequest & { readonly lifecycle: LifecycleRequest },
  actor: string,
): void {
  const { view } = tx;
  const { stack, lifecycle } = request;
  const last = deploymentsOf(view, stack).at(-1);
  const { services, steps, warnings } = lifecycleSteps(view, stack, lifecycle, last?.dependencies ?? []);
  const verb = lifecycle.action.replace('LIFECYCLE_', '').toLowerCase();
  if (last?.status.state === 'DEPLOYMENT_RUNNING') {
    if (verb !== 'stop' && isRelease(last))
      throw new AppError(
        'failedPrecondition',
        `stack ${stack} is being deployed; ${verb} it after \`tsctl stack wait ${stack}\``,
      );
    takeOver(tx, raft, stack, { by: `a ${verb} by ${actor}`, keep: 0 });
  }
  const common = newDeployment(tx, 'KIND_LIFECYCLE', request, actor);
  tx.create('DEPLOYMENT', {
    ...common,
    status: { ...common.status, warnings: [...warnings] },
    steps: [...steps],
    services: services
      .flatMap(({ id }) => view.get('SERVICE', id) ?? [])
      .map((one) => expectationOf(one, view.version)),
    ...(clusterVersion(view) >= 4 && { verb }),
  });
}

/** Starts the removal of a stack. The services are removed in this same transaction, so that a detached client finds them gone. */
function startRemoval(
  tx: Transaction,
  raft: Raft,
  request: SubmitDeploymentRequest & { readonly removal: RemovalRequest },
  actor: string,
): void {
  const { stack, removal, options } = request;
  const writer = stackWriter(raft);
  const steps = beginRemoval(tx, stack, removal, options.detach);
  const last = deploymentsOf(tx.view, stack).at(-1);
  // End the running deployment without recording a revision, because the history is deleted with the stack.
  if (last?.status.state === 'DEPLOYMENT_RUNNING')
    supersede(new DeploymentDraft(tx, writer, last), `stack ${stack} was removed by ${actor}`, true, 0);
  const common = newDeployment(tx, 'KIND_REMOVAL', request, actor);
  const deployment = tx.create('DEPLOYMENT', { ...common, dependencies: [], steps });
  for (const step of steps.slice(0, 1))
    applyDecision(new DeploymentDraft(tx, writer, deployment), { type: 'perform', step });
}

function startRollback(
  tx: Transaction,
  raft: Raft,
  request: SubmitDeploymentRequest,
  actor: string,
  requests: PastRequests | undefined,
): void {
  const { stack, rollbackTo = 0, withData = false } = request;
  const history = takeOver(tx, raft, stack, { by: `a rollback by ${actor}`, keep: rollbackTo });
  const choice = chooseRevision(stack, listRevisions(tx.view, stack, history).revisions, rollbackTo);
  if ('code' in choice) throw new AppError(choice.code, choice.message);
  const { revision } = choice.target;
  const stored = tx.view.get('REVISION', `${stack}/${revision}`);
  if (stored === undefined) throw new AppError('notFound', `stack ${stack} has no revision ${revision}`);
  const isMounted = (name: string): boolean =>
    stored.services.some((spec) => slotThatMounts({ id: '', spec }, name) !== undefined);
  // A volume can also be named as in the Compose file, unless another one has exactly that name.
  const onlySources = request.onlySources.map((name) => [name, `${stack}_${name}`].find(isMounted) ?? name);
  const target = { ...stored, onlySources };
  // Check for an upgrade first, because its refusal has the best advice.
  const versionConflict = versionConflictOf(tx.view, target, withData);
  if (versionConflict !== undefined) throw versionConflict;
  const copyConflict = copyConflictOf(tx.view, target, withData);
  try {
    checkRollbackData(tx.view, target, withData ? returnedSources(tx.view, target) : []);
  } catch (error) {
    // A copy's refusal comes first, because its advice gives up no data. Scripts rely on the code of the database's refusal.
    throw copyConflict !== undefined && error instanceof AppError
      ? new AppError(error.code, copyConflict.message)
      : error;
  }
  if (copyConflict !== undefined) throw copyConflict;
  recordCrashLoops(tx, stack, servicesOfStack(tx.view, stack));
  const draft = new DeploymentDraft(
    tx,
    stackWriter(raft, requests),
    tx.create('DEPLOYMENT', newDeployment(tx, 'KIND_ROLLBACK', request, actor)),
  );
  if (!withData) draft.warn(dataLeftWarningsOf(tx.view, target));
  beginRollback(draft, target, { withData });
  const { status } = draft.deployment;
  if (status.state !== 'DEPLOYMENT_FAILED') return;
  // Release 0.4.0 refuses a rollback whose data has moved, so scripts expect exit code 1 here, not 7.
  if (withData && hasMovedData(tx.view, target))
    throw new AppError('failedPrecondition', status.rollback?.error?.message ?? '');
  const remedy = withData
    ? suggestRollbackWithData(stack, revision, onlySources)
    : suggest('stack rollback', stack, String(revision));
  const lines = describeNextSteps([{ remedy, purpose: 'retry the rollback' }]);
  throw new RefusedRollback({ ...status, nextSteps: { lines } });
}

/** The warning that a new deploy cancels an upgrade, a copy or a rollback of data, which its author may no longer be watching. */
function cancelledDataChange(view: View, stack: string): string[] {
  const { status, steps = [] } = { ...deploymentsOf(view, stack).at(-1) };
  const change = steps.find(({ dataChange }) => dataChange !== undefined)?.dataChange;
  if (status?.state !== 'DEPLOYMENT_RUNNING' || change === undefined) return [];
  const what = isRollback({ status }) ? 'restore' : change.upgrades.length > 0 ? 'upgrade' : 'copy';
  return [
    `this deploy cancels the ${what} of ${change.subject}, which ${status.actor} has started; no data is replaced`,
  ];
}

/**
 * Ends the stack's running deployment, so that a broken release never blocks its fix. Returns the revision history, whose last entry holds
 * the current specs.
 */
function takeOver(
  tx: Transaction,
  raft: Raft,
  stack: string,
  { by, keep }: { readonly by: string; readonly keep: number },
): Revision[] {
  const last = deploymentsOf(tx.view, stack).at(-1);
  if (last?.status.state === 'DEPLOYMENT_RUNNING') {
    const isRecorded = !needsOwnRevision(last) && listRevisions(tx.view, stack).revisions.at(-1)?.current === true;
    const history = supersede(
      new DeploymentDraft(tx, stackWriter(raft), last),
      `superseded by ${by}`,
      isRecorded,
      keep,
    );
    if (history !== undefined) return history;
  }
  const unknown = { status: '', message: '', error: '', restored: 0, optionalServices: [] };
  return recordRevision(tx, { stack, action: 'untracked', keep, ...unknown }, '');
}

/**
 * Returns the revision history that a deployment submitted now would see, and from which it would choose a rollback target. Nothing is
 * stored.
 */
export function historyAtSubmission(view: View, stack: string, keep: number): Revision[] {
  const raft = { status: (): never => assert.fail('recording a revision needs no Raft status') };
  const after = previewTransaction(view, (tx) => void takeOver(tx, raft, stack, { by: 'a deployment', keep }));
  return after.lookup('REVISION', 'stack', stack);
}

function nextNumber(view: View, stack: string): number {
  return (deploymentsOf(view, stack).at(-1)?.status.number ?? 0) + 1;
}

function newDeployment(
  { view, nowMs }: Transaction,
  kind: DeploymentKind,
  { stack, requestId, options, desired }: SubmitDeploymentRequest,
  actor: string,
): NewObject<'DEPLOYMENT'> {
  const last = deploymentsOf(view, stack).at(-1);
  const number = nextNumber(view, stack);
  const replaced = new Set(desired?.services.map(({ name }) => name));
  // A deploy says nothing about dependencies on the services that it leaves out, as with `--no-deps`, so those are kept too.
  const kept = (last?.dependencies ?? []).filter(
    ({ service, on }) =>
      (!replaced.has(service) || desired?.omittedServices.includes(on.name) === true) &&
      view.byName('SERVICE', service) &&
      !desired?.dependencies.some((one) => one.service === service && one.on.name === on.name),
  );
  const { recorded, status } = ofKind(kind);
  return {
    id: `${stack}/${number}`,
    requestId,
    options,
    recorded,
    status: { ...status, stack, number, actor },
    stepStartedAtMs: nowMs,
    startVersion: view.version,
    dependencies: [...kept, ...(desired?.dependencies ?? [])],
  };
}

function trim(tx: Transaction, stack: string): void {
  const { view, nowMs } = tx;
  const own = deploymentsOf(view, stack);
  for (const one of own.slice(0, 1 - deploymentsMax)) if (one !== latestRelease(own)) tx.remove('DEPLOYMENT', one.id);
  const expired = view
    .list('DEPLOYMENT')
    .filter(({ status, updatedAtMs }) => status.state !== 'DEPLOYMENT_RUNNING' && nowMs - updatedAtMs > retentionMs);
  for (const { id, status } of expired) {
    const isRemoved = view.lookup('SERVICE', 'stack', status.stack).length === 0;
    const all = deploymentsOf(view, status.stack);
    if (isRemoved || ![all.at(-1)?.id, latestRelease(all)?.id].includes(id)) tx.remove('DEPLOYMENT', id);
  }
}
