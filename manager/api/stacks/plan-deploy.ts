import { systemClock } from '../../../proto/base/index.ts';
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { RestoreReply, RestoreStep } from '../../../proto/model/backups/restore.ts';
import type { CheckpointReply, CheckpointStep } from '../../../proto/model/data/checkpoint-steps.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import { isEqual, optionsOf, type Service } from '../../../proto/model/index.ts';
import { manualScaleWarnings } from '../../../proto/model/stacks/kept-scale.ts';
import { AppError, toAppError } from '../../../proto/rpc/index.ts';
import { allocationProblems, capacityProblems } from '../../allocator/index.ts';
import { adaptedStack, deployChanges, deploySteps, describeCheckpoint } from '../../deployments/index.ts';
import { previewProblems, recordPreview, requireClonable } from '../../previews/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import { checkPasswords, falseProtections, findDuplicateRoutes, findSideEffects } from '../../routes/index.ts';
import { memberProblems } from '../../scheduler/index.ts';
import { describeJobWait, jobBlockingStop, previewTransaction, type Store, type View } from '../../store/index.ts';
import { DataPreview, followProjectData, leftBehind } from '../../volumes/index.ts';
import { planChanges } from '../objects/change.ts';
import { requireUpgraded } from '../cluster/feature-gate.ts';
import { checkHosts, definesVolume } from '../cluster/host-conflicts.ts';
import { checkIngressHosts } from '../routes/ingress-hosts.ts';
import { checkChangedLabels } from '../objects/labels.ts';
import { lostPolicyWarnings, policyWarnings } from '../network/network-policy.ts';
import { parseChange, type AnyObjectChange } from '../objects/object-change.ts';
import { rehearse, rehearseChanges } from '../objects/rehearse.ts';
import { find } from '../../../proto/rpc/objects/find.ts';
import { checkNetworkOptions } from '../../../proto/model/network/network-options.ts';
import { securityOptionWarnings } from '../../../proto/model/containers/ignored-security-options.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { refuseImportConflict } from './imports.ts';
import { revisionsOf, servicesOfStack } from './stack-history.ts';
import { upgradeObstacles } from './upgrade-obstacles.ts';
import type { OpenTunnel } from '../tunnel.ts';

export interface CheckOptions {
  readonly store: Store;
  readonly raft: Pick<RaftNode, 'status'>;
  readonly openTunnel: OpenTunnel;
  /** Runs commands in the containers of databases. Without it, an upgrade finds its obstacles only after the services have stopped. */
  readonly restoreSteps?: Steps<RestoreStep, RestoreReply> | undefined;
}

const unaskedSteps: Steps<CheckpointStep, CheckpointReply> = { run: async () => ({}), pair: async () => [{}, {}] };
const forPlan = { detach: false, unverified: [] };

/** Simulates a whole deploy without changing anything. Returns warnings, or throws one error that lists every problem. */
export async function checkDeploy(options: CheckOptions, stack: string, written: DesiredStack): Promise<string[]> {
  const view = options.store.view();
  refuseAll(previewProblems(view, stack, written).map(invalid));
  requireClonable(view, stack, written);
  refuseImportConflict(view, stack, written);
  // Stop here for a preview without services. A client sends such a request before it builds images, only to learn whether the preview
  // would be admitted, and the checks above have answered that.
  if (written.preview && written.services.length === 0) return [];
  const before = written.preview ? previewTransaction(view, (tx) => recordPreview(tx, stack, written)) : view;
  const desired = adaptedStack(before, stack, written);
  const planned = deploySteps(before, stack, desired, forPlan);
  const { dataPlan } = planned;
  const changes = deployChanges(before, stack, desired, planned);
  const transactions = changes.map((list) => list.map(parseChange));
  const { view: after, errors } = rehearseChanges(before, transactions, options.raft.status());
  const removed = removedServices(before, transactions.flat());
  const hosts = await checkHosts(before, options.openTunnel, {
    specs: desired.services,
    removed,
    externalVolumes: desired.externalVolumes,
    freed: desired.freedPorts,
  });
  const ingress = await checkIngressHosts(options.openTunnel, { before, after, freed: desired.freedPorts });
  const stored = servicesOfStack(before, stack).map(({ spec }) => spec.name);
  const known = new Set([...desired.services.map(({ name }) => name), ...desired.inactiveServices, ...removed]);
  const left = leftBehind(before, desired.services, {
    pruned: removed,
    carried: dataPlan.carried,
    advice: dataPlan.advice,
    extra: stored.filter((name) => !known.has(name)),
    ...(stored.length === 0 && { emptyStack: stack }),
  });
  const labels = checkChangedLabels(before, transactions.flat());
  const services = writtenServices(before, after);
  const passwords = checkPasswords(before, after, desired.services);
  const problems = [
    ...labels.errors,
    ...passwords.errors,
    ...allocationProblems(before, after),
    ...capacityProblems(before, after),
    ...memberProblems(before, after),
    ...findDuplicateRoutes(before, services),
    ...findSideEffects(before, services).errors,
    ...new DataPreview(before, desired.services).plan().errors,
    ...left.errors,
    ...(await upgradeObstacles(options, planned.steps)),
  ];
  refuseAll([
    ...changes.flat().flatMap((change) => upgradeErrors(before, change)),
    ...errors,
    ...problems.map(invalid),
    ...hosts.errors,
    ...ingress.errors,
  ]);
  const deployed = revisionsOf(before, stack).findLast(({ summary }) => summary.action !== 'untracked');
  const storedOf = (name: string): ServiceSpec | undefined => before.byName('SERVICE', name)?.spec;
  // Warn about ineffective protections for all services, including unchanged ones, whose labels `checkChangedLabels` does not check.
  const unprotected = desired.services.flatMap((spec) =>
    falseProtections(spec).map((warning) => `service ${spec.name}: ${warning}`),
  );
  return [
    ...new Set([...hosts.warnings, ...ingress.warnings, ...labels.warnings, ...unprotected]),
    ...passwords.warnings,
    ...securityWarnings(desired.services),
    ...left.warnings,
    ...dataPlan.warnings,
    ...lostPolicyWarnings(before, desired.services),
    ...policyWarnings(after, desired.services, desired.inactiveServices),
    ...manualScaleWarnings(desired.services, storedOf, deployed?.services ?? []),
  ];
}

/** The lines of a deploy's plan that say what it does with existing data. Call it only for a deploy that `checkDeploy` accepts. */
export async function describeDeployData(
  {
    store,
    checkpointSteps,
  }: { readonly store: Store; readonly checkpointSteps: Steps<CheckpointStep, CheckpointReply> | undefined },
  stack: string,
  written: DesiredStack,
  builds: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const view = store.view();
  if (servicesOfStack(view, stack).length === 0) return [];
  const { steps, dataPlan } = deploySteps(view, stack, adaptedStack(view, stack, written), { ...forPlan, builds });
  const ports = { store, clock: systemClock, steps: checkpointSteps ?? unaskedSteps };
  return [...(await describeCheckpoint(ports, steps, signal)), ...dataPlan.lines];
}

/**
 * Validates the driver options of new networks. A stack's networks get only warnings, because older clients create them through `Change`,
 * and their Compose files must still deploy.
 */
function checkNewNetworks(changes: readonly AnyObjectChange[]): { errors: string[]; warnings: string[] } {
  const result: Record<'errors' | 'warnings', string[]> = { errors: [], warnings: [] };
  for (const { kind, action, object } of changes) {
    if (kind !== 'NETWORK' || action !== 'CREATE') continue;
    const { name, driver, driverOptions, labels } = object.spec;
    for (const { message, isWarning } of checkNetworkOptions({ driver: driver || 'overlay', driverOptions }))
      result[isWarning || stackLabel in labels ? 'warnings' : 'errors'].push(`network ${name}: ${message}`);
  }
  return result;
}

function securityWarnings(specs: readonly ServiceSpec[]): string[] {
  return specs.flatMap(({ name, task }) =>
    securityOptionWarnings(task.container.securityOpt).map((warning) => `service ${name}: ${warning}`),
  );
}

/** Refuses a requested rollback that would leave a service without its existing database, unless that is among the `carried` sources. */
export function checkRollbackData(view: View, { stack, services }: Revision, carried: readonly string[] = []): void {
  const specs = services.map((spec) => followProjectData(view, spec, view.byName('SERVICE', spec.name)?.spec));
  const pruned = addedSince(view, stack, specs);
  refuseAll(leftBehind(view, specs, { pruned, isRollback: true, carried }).errors.map(invalid));
}

function addedSince(view: View, stack: string, specs: readonly ServiceSpec[]): string[] {
  const names = new Set(specs.map(({ name }) => name));
  return servicesOfStack(view, stack).flatMap(({ spec }) => (names.has(spec.name) ? [] : spec.name));
}

/**
 * Applies the checks of a deploy to a single `Change` request, and returns warnings. Hosts are probed only about new ports, addresses,
 * subnets or mounts.
 */
export async function checkChanges(options: CheckOptions, changes: readonly AnyObjectChange[]): Promise<string[]> {
  const before = options.store.view();
  const removed = removedServices(before, changes);
  const written = changes.flatMap((change) => specAfter(before, change) ?? []);
  // Count removed services only if the request also writes a service. A plain removal is not a rename, so it needs no check for data left
  // behind.
  const left = leftBehind(before, written, { pruned: written.length === 0 ? [] : removed });
  const labels = checkChangedLabels(before, changes);
  const networks = checkNewNetworks(changes);
  const passwords = checkPasswords(before, before, written);
  refuseAll([...labels.errors, ...passwords.errors, ...networks.errors, ...left.errors].map(invalid));
  const warnings = [
    ...labels.warnings,
    ...passwords.warnings,
    ...networks.warnings,
    ...securityWarnings(written),
    ...left.warnings,
    ...lostPolicyWarnings(before, written),
    ...policyWarnings(before, written),
    ...changes.flatMap((change) => drainWarning(before, change) ?? []),
  ];
  if (!changes.some((change) => mayClaim(before, change))) return warnings;
  const after = rehearse(before, [(tx) => planChanges(tx, changes, options.raft.status())]);
  const specs = writtenServices(before, after).flatMap(({ spec, removing }) => (removing ? [] : spec));
  const hosts = await checkHosts(before, options.openTunnel, { specs, removed, externalVolumes: [] });
  const ingress = await checkIngressHosts(options.openTunnel, { before, after });
  refuseAll([...allocationProblems(before, after).map(invalid), ...hosts.errors, ...ingress.errors]);
  return warnings;
}

function drainWarning(view: View, change: AnyObjectChange): string | undefined {
  if (change.kind !== 'NODE' || change.action !== 'UPDATE' || change.object.spec.availability !== 'DRAIN')
    return undefined;
  const job = jobBlockingStop(view, view.tasksOfNode(change.object.id));
  return job && `the drain is ${describeJobWait(job)}`;
}

/** The services whose spec differs between the two views. Services that are missing from `after` are included with `removing` set. */
function writtenServices(before: View, after: View): Service[] {
  const gone = before.list('SERVICE').filter(({ id }) => after.get('SERVICE', id) === undefined);
  return [
    ...after.list('SERVICE').filter(({ id, specVersion }) => before.get('SERVICE', id)?.specVersion !== specVersion),
    ...gone.map((service) => ({ ...service, removing: true })),
  ];
}

function specAfter(view: View, change: AnyObjectChange): ServiceSpec | undefined {
  if (change.kind !== 'SERVICE' || change.action === 'DELETE') return undefined;
  if (change.action === 'CREATE')
    return view.byName('SERVICE', change.object.spec.name) ? undefined : change.object.spec;
  if (change.action !== 'ROLLBACK') return change.object.spec;
  const { spec, previousSpec } = find(view, 'SERVICE', change.object.id);
  return previousSpec && followProjectData(view, previousSpec, spec);
}

function mayClaim(view: View, change: AnyObjectChange): boolean {
  if (change.kind === 'NETWORK') return change.action === 'CREATE';
  if (change.kind !== 'SERVICE' || change.action === 'DELETE') return false;
  if (change.action === 'CREATE') return claimsOf(change.object.spec).length > 0;
  const { spec, previousSpec = spec } = find(view, 'SERVICE', change.object.id);
  return !isEqual(claimsOf(spec), claimsOf(change.action === 'ROLLBACK' ? previousSpec : change.object.spec));
}

function claimsOf(spec: ServiceSpec): unknown[] {
  const { ports, task } = spec;
  return [
    ...ports,
    ...(optionsOf(spec).domain === undefined ? [] : ['domain']),
    ...task.networks.filter(({ ipv4, ipv6 }) => ipv4 !== '' || ipv6 !== ''),
    ...task.container.mounts.filter(definesVolume),
  ];
}

function removedServices(view: View, changes: readonly AnyObjectChange[]): string[] {
  const removed = changes.filter(({ kind, action }) => kind === 'SERVICE' && action === 'DELETE');
  return [...removed.map(({ object }) => find(view, 'SERVICE', object.id)), ...view.lookup('SERVICE', 'removing')].map(
    ({ spec }) => spec.name,
  );
}

function upgradeErrors(view: View, change: Change): AppError[] {
  try {
    requireUpgraded(view, [change]);
    return [];
  } catch (error) {
    return [toAppError(error)];
  }
}

function invalid(message: string): AppError {
  return new AppError('invalid', message);
}

/** Throws one error that lists all problems, one per line. The first problem decides the error code, and so the exit code. */
function refuseAll(errors: readonly AppError[]): void {
  const [first] = errors;
  if (first === undefined) return;
  throw new AppError(first.reason ?? first.code, [...new Set(errors.map(({ message }) => message))].join('\n'));
}
