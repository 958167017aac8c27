import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { securityOptionWarnings } from '../../../proto/model/containers/ignored-security-options.ts';
import { isEqual, isGlobal, type Service } from '../../../proto/model/index.ts';
import { strandingConstraint } from '../../../proto/model/services/constraint.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { whyPortsAreUnreachable } from '../../../proto/model/network/unreachable-ports.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { allocationProblems, blockingProblems } from '../../allocator/index.ts';
import { rejectedReleaseWarnings } from '../../orchestrator/index.ts';
import { checkPasswords, findDuplicateRoutes, findSideEffects } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { DataPreview, leftBehind } from '../../volumes/index.ts';
import { lostPolicyWarnings, policyWarnings } from '../network/network-policy.ts';
import { checkChangedLabels } from '../objects/labels.ts';
import { invalid, refuseAll, type AnyObjectChange } from '../objects/object-change.ts';
import { checkCapacity, type Origin } from './capacity.ts';
import { mayClaim } from './claims.ts';

/** Everything that one request asks for. */
export interface Request {
  readonly origin: Origin;
  readonly before: View;
  readonly changes: readonly AnyObjectChange[];
  /** The specs that the request's services are to have. A deploy also lists those that it leaves unchanged. */
  readonly specs: readonly ServiceSpec[];
  /** The services that the request removes, and the data that it carries over to new specs. */
  readonly removal: Parameters<typeof leftBehind>[2];
  /** The services of the Compose file that are not deployed. */
  readonly inactiveServices?: readonly string[];
}

/** The result of planning all transactions of a request with `planChanges`. */
export interface Outcome {
  readonly after: View;
  /** The services that were written or removed, in their final state. */
  readonly written: readonly Service[];
  /** The errors of the transactions that were refused. */
  readonly errors: readonly AppError[];
}

export interface Verdict<T extends Outcome> {
  readonly outcome: T;
  readonly errors: readonly AppError[];
  readonly warnings: readonly string[];
}

/**
 * Decides whether a request may change services. `plan` plans its transactions, and this function judges the state in which they end. The
 * caller stores nothing unless `errors` is empty.
 */
export function admit<T extends Outcome>(request: Request, plan: () => T): Verdict<T> {
  const { origin, before, changes, specs } = request;
  const labels = checkChangedLabels(before, changes);
  const left = leftBehind(before, specs, request.removal);
  const leftErrors = left.errors.map((message) => new AppError('invalid', message, undefined, left.mentions));
  // A deploy lists all its problems at once. Any other request ends at the first error of `plan`, which may be a mere effect of these.
  if (origin !== 'deploy') refuseAll([...labels.errors.map(invalid), ...leftErrors]);
  const outcome = plan();
  const { after, written } = outcome;
  const passwords = checkPasswords(before, after, specs);
  const resumed = origin === 'deploy' ? specs.map(({ name }) => name) : [];
  // `admitTransaction` has judged the data of each written spec. A plan adds conflicts between specs, and a deploy's unchanged specs.
  const conflicts = origin === 'deploy' || specs.length > 1 ? new DataPreview(before, specs).plan().errors : [];
  const capacity = checkCapacity(origin, { before, after, written, resumed }, conflicts);
  const effects = findSideEffects(before, written, { isRollback: origin === 'rollback' });
  const problems = [
    ...labels.errors,
    ...passwords.errors,
    ...(changes.some((change) => mayClaim(before, change)) ? allocationProblems(before, after) : []),
    ...capacity.errors,
    ...findDuplicateRoutes(before, written),
    ...effects.errors,
  ];
  const warnings = [
    ...labels.warnings,
    ...passwords.warnings,
    ...rejectedReleaseWarnings(before, after, specs),
    ...securityWarnings(specs),
    ...portWarnings(after, specs),
    ...constraintWarnings(before, specs),
    ...left.warnings,
    ...lostPolicyWarnings(before, specs),
    ...policyWarnings(after, specs, request.inactiveServices),
    ...capacity.warnings,
    // A deploy's plan shows the effects on routes in lines of its own.
    ...(origin === 'deploy' ? [] : effects.warnings),
  ];
  return { outcome, errors: [...outcome.errors, ...problems.map(invalid), ...leftErrors], warnings };
}

/**
 * Judges the state in which a stack's rollback ends. Its specs were admitted when they were deployed, so it is refused only if another
 * service or network has since taken a port, fixed address or subnet without which a service cannot start.
 */
export function admitStackRollback(before: View, after: View): void {
  refuseAll(blockingProblems(before, after).map(invalid));
}

function securityWarnings(specs: readonly ServiceSpec[]): string[] {
  return specs.flatMap(({ name, task }) =>
    securityOptionWarnings(task.container.securityOpt).map((warning) => `service ${name}: ${warning}`),
  );
}

/** These are not errors, because a node may join or get its label later. */
function constraintWarnings(view: View, specs: readonly ServiceSpec[]): string[] {
  const nodes = view.list('NODE');
  return specs.flatMap((spec) => {
    const unmet = strandingConstraint(nodes, spec);
    if (unmet === undefined) return [];
    // A replicated service that is down under these constraints already has a pending task that says so. A global service has none.
    const stored = isGlobal(spec.mode) ? undefined : view.byName('SERVICE', spec.name);
    const isKnown = stored && isEqual(stored.spec.task.placement.constraints, spec.task.placement.constraints);
    if (isKnown && !view.tasksOfService(stored.id).some(isServing)) return [];
    return `service ${spec.name}: no node meets ${unmet}, so no new task can start`;
  });
}

/** These are not errors, because the service itself runs, as it does under Compose. */
function portWarnings(after: View, specs: readonly ServiceSpec[]): string[] {
  return specs.flatMap(({ name }) => {
    const service = after.byName('SERVICE', name);
    const reason = service && whyPortsAreUnreachable(service, (id) => after.get('NETWORK', id));
    return reason === undefined ? [] : `service ${name}: ${reason}`;
  });
}
