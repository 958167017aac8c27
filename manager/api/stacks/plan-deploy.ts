import { systemClock } from '../../../proto/base/index.ts';
import type { Change } from '../../../proto/gen/tallship/v1/Change.ts';
import type { DesiredStack } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { RestoreReply, RestoreStep } from '../../../proto/model/backups/restore.ts';
import type { CheckpointReply, CheckpointStep } from '../../../proto/model/data/checkpoint-steps.ts';
import type { Steps } from '../../../proto/model/data/steps.ts';
import type { Service } from '../../../proto/model/index.ts';
import { activeRoutes } from '../../../proto/model/routes/routes.ts';
import { isSpecChanged } from '../../../proto/model/services/up-to-date.ts';
import { manualScaleWarnings } from '../../../proto/model/stacks/kept-scale.ts';
import { routesOf } from '../../../proto/model/stacks/stack-changes.ts';
import { toAppError, type AppError } from '../../../proto/rpc/index.ts';
import {
  adaptedStack,
  deployChanges,
  deploySteps,
  describeCheckpoint,
  describeUncovered,
} from '../../deployments/index.ts';
import { previewProblems, recordPreview, requireClonable } from '../../previews/index.ts';
import type { RaftNode } from '../../raft/index.ts';
import { falseProtections, lostDomainWarnings, type PastRequests } from '../../routes/index.ts';
import { previewTransaction, type Store, type View } from '../../store/index.ts';
import { followProjectData, leftBehind } from '../../volumes/index.ts';
import { admit } from '../admission/admit.ts';
import { admitChanges, removedServices } from '../admission/admit-changes.ts';
import { requireUpgraded } from '../cluster/feature-gate.ts';
import { checkHosts } from '../cluster/host-conflicts.ts';
import { checkIngressHosts } from '../routes/ingress-hosts.ts';
import { invalid, parseChange, refuseAll, type AnyObjectChange } from '../objects/object-change.ts';
import { rehearse, rehearseChanges } from '../objects/rehearse.ts';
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
  /** Without it, a plan does not say which visitors lose their site. */
  readonly requests?: PastRequests | undefined;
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
  const steps = deployChanges(before, stack, desired, planned);
  const transactions = steps.map(({ changes, remainder }) => ({ changes: changes.map(parseChange), remainder }));
  const changes = transactions.flatMap((one) => one.changes);
  const removed = removedServices(before, changes);
  const stored = servicesOfStack(before, stack).map(({ spec }) => spec.name);
  const { services: specs, inactiveServices, externalVolumes, freedPorts: freed } = desired;
  const known = new Set([...specs.map(({ name }) => name), ...inactiveServices, ...removed]);
  const removal = {
    pruned: removed,
    carried: dataPlan.carried,
    advice: dataPlan.advice,
    extra: stored.filter((name) => !known.has(name)),
    ...(stored.length === 0 && { emptyStack: stack }),
  };
  const request = { origin: 'deploy', before, changes, specs, removal, inactiveServices } as const;
  const { outcome, errors, warnings } = admit(request, () => {
    const rehearsal = rehearseChanges(before, transactions, options.raft.status());
    return { after: rehearsal.view, written: writtenServices(before, rehearsal.view), errors: rehearsal.errors };
  });
  const hosts = await checkHosts(before, options.openTunnel, { specs, removed, externalVolumes, freed });
  const ingress = await checkIngressHosts(options.openTunnel, { before, after: outcome.after, freed });
  refuseAll([
    ...steps.flatMap((one) => one.changes).flatMap((change) => upgradeErrors(before, change)),
    ...errors,
    ...(await upgradeObstacles(options, planned.steps)).map(invalid),
    ...hosts.errors,
    ...ingress.errors,
  ]);
  const deployed = revisionsOf(before, stack).findLast(({ summary }) => summary.action !== 'untracked');
  const storedOf = (name: string): ServiceSpec | undefined => before.byName('SERVICE', name)?.spec;
  // Warn about ineffective protections for all services, including unchanged ones, whose labels `checkChangedLabels` does not check.
  const unprotected = specs.flatMap((spec) => falseProtections(spec).map((one) => `service ${spec.name}: ${one}`));
  // An omitted service keeps the old routes of its unfinished update, although its spec lacks them.
  const served = activeRoutes(servicesOfStack(before, stack)).filter(
    ({ service, isRetained }) => !isRetained || !desired.omittedServices.includes(service.spec.name),
  );
  const remaining = routesOf(servicesOfStack(outcome.after, stack).map(({ spec }) => spec));
  return [
    ...lostDomainWarnings(options.requests, served, remaining),
    ...new Set([...hosts.warnings, ...ingress.warnings, ...warnings, ...unprotected]),
    ...dataPlan.warnings,
    ...manualScaleWarnings(specs, storedOf, deployed?.services ?? []),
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
  const [services, desired] = [servicesOfStack(view, stack), adaptedStack(view, stack, written)];
  const uncovered = describeUncovered(view, services, desired.services);
  if (services.length === 0) return uncovered;
  const { steps, dataPlan } = deploySteps(view, stack, desired, { ...forPlan, builds });
  const ports = { store, clock: systemClock, steps: checkpointSteps ?? unaskedSteps };
  return [...(await describeCheckpoint(ports, { stack, steps }, signal)), ...uncovered, ...dataPlan.lines];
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
 * Simulates a `Change` request without changing anything, and probes the hosts about its new ports and volumes. Returns the warnings of
 * its admission, or throws.
 */
export async function checkChanges(options: CheckOptions, changes: readonly AnyObjectChange[]): Promise<string[]> {
  const before = options.store.view();
  const warnings: string[] = [];
  const after = rehearse(before, [(tx) => warnings.push(...admitChanges(tx, changes, options.raft.status()).warnings)]);
  const specs = writtenServices(before, after).flatMap(({ spec, removing }) => (removing ? [] : spec));
  const removed = removedServices(before, changes);
  const hosts = await checkHosts(before, options.openTunnel, { specs, removed, externalVolumes: [] });
  const ingress = await checkIngressHosts(options.openTunnel, { before, after });
  refuseAll([...hosts.errors, ...ingress.errors]);
  return warnings;
}

/** The services whose spec differs between the two views. Services that are missing from `after` are included with `removing` set. */
function writtenServices(before: View, after: View): Service[] {
  const gone = before.list('SERVICE').filter(({ id }) => after.get('SERVICE', id) === undefined);
  return [
    ...after.list('SERVICE').filter((service) => isSpecChanged(service, before.get('SERVICE', service.id))),
    ...gone.map((service) => ({ ...service, removing: true })),
  ];
}

function upgradeErrors(view: View, change: Change): AppError[] {
  try {
    requireUpgraded(view, [change]);
    return [];
  } catch (error) {
    return [toAppError(error)];
  }
}
