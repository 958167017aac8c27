/**
 * Records which `pre_start` hooks a task runs. The record is a label with one word for each hook, because it must not restart tasks when it
 * changes, and a cluster that has not finished an upgrade must be able to store it.
 */
import type { ServiceSpec } from '../../gen/tallship/v1/ServiceSpec.ts';
import { isEqual } from '../equal.ts';
import { taskFaultOf } from '../health/recorded-faults.ts';
import { label } from '../labels/table.ts';
import type { Labels } from '../labels/types.ts';
import type { Service, Task } from '../objects.ts';
import { isGlobal } from './service-mode.ts';
import { isWanted } from './task-state.ts';

export const preStartLabel = label.preStart.key;

/**
 * A service's hook is `per-replica`, or is shared by the replicas. A shared hook is `once`, or `single` if the service was declared with
 * one replica. Format version 5 accepts the latter alone, and retries it under the restart policy.
 */
export type HookScope = 'per-replica' | 'once' | 'single';

/**
 * A task's shared hooks are `pending` until the orchestrator has decided. They are then `skipped`, or the task runs them: `once`, as a
 * migration that is not retried, or like a `single` replica, whose restart policy retries them.
 */
export type HookRole = HookScope | 'pending' | 'skipped';

function rolesOf(labels: Labels): string[] {
  return labels[preStartLabel]?.split(',') ?? [];
}

export function declaresManyTasks({ mode, replicas }: Pick<ServiceSpec, 'mode' | 'replicas'>): boolean {
  return isGlobal(mode) || replicas > 1;
}

/**
 * A spec's labels, with the scopes of its hooks. Releases before format version 6 did not store `per_replica`, and ran every hook before
 * every task.
 */
export function labelsWithHookScopes({ labels, task }: ServiceSpec): ServiceSpec['labels'] {
  const { preStart } = task.container;
  if (preStart.length === 0 || preStartLabel in labels) return labels;
  return { ...labels, [preStartLabel]: preStart.map((): HookScope => 'per-replica').join() };
}

/** Carries the scopes over to a spec that has lost them, if its hooks are the same. */
export function keepHookScopes(spec: ServiceSpec, before: ServiceSpec): ServiceSpec {
  const scopes = before.labels[preStartLabel];
  if (scopes === undefined || !isEqual(spec.task.container.preStart, before.task.container.preStart)) return spec;
  return { ...spec, labels: { [preStartLabel]: scopes, ...spec.labels } };
}

/** A spec for a plan to compare, in which each hook has its `per_replica` key instead of the label. */
export function withScopesInHooks(spec: ServiceSpec): ServiceSpec {
  const scopes = rolesOf(labelsWithHookScopes(spec));
  const { [preStartLabel]: _, ...labels } = spec.labels;
  const { container } = spec.task;
  const preStart = container.preStart.map((hook, index) => ({ ...hook, perReplica: scopes[index] === 'per-replica' }));
  return { ...spec, labels, task: { ...spec.task, container: { ...container, preStart } } };
}

/** Gives the shared hooks in a task's labels a role. */
export function withSharedHooks(labels: Task['labels'], role: HookRole): Task['labels'] {
  const roles = rolesOf(labels).map((one) => (one === 'per-replica' ? one : role));
  return roles.length === 0 ? labels : { ...labels, [preStartLabel]: roles.join() };
}

export function hasSharedHooks({ labels }: Task): boolean {
  return rolesOf(labels).some((role) => role !== 'per-replica');
}

/** Whether a task may not start yet, because it is undecided whether the task runs the shared hooks. */
export function awaitsHooks(task: Task): boolean {
  // A leader of an earlier release starts a task without a decision.
  return rolesOf(task.labels).includes('pending') && !hasPassedHooks(task);
}

export function skipsHooks(task: Task): boolean {
  return hasHookRole(task, 'skipped');
}

/** Whether some hook in the labels of a service or a task has this scope or role. */
export function hasHookRole({ labels }: { readonly labels: Labels }, role: HookRole): boolean {
  return rolesOf(labels).includes(role);
}

/** The roles of the hooks that remain after `withoutSkippedHooks`, in the same order. */
export function rolesOfRemainingHooks({ labels }: Task): string[] {
  return rolesOf(labels).filter((role) => role !== 'skipped');
}

/** Whether a task's migration has exited with an error. As in Compose, only a user's command runs it again. */
export function hasFailedMigration(task: Task): boolean {
  return task.status.state === 'FAILED' && isWanted(task) && taskFaultOf(task.status)?.kind === 'migration-failed';
}

/** Whether a task's failed migration keeps the service's present spec from starting. A deploy or an update gives the spec a new version. */
export function blocksSpec(task: Task, { specVersion }: Service): boolean {
  return task.specVersion === specVersion && hasFailedMigration(task);
}

/**
 * Whether a task has got past the shared hooks. Format version 5 does not record that, but a task's own container starts only after its
 * hooks have succeeded.
 */
export function hasPassedHooks({ status }: Task): boolean {
  return status.sharedHooksPassed ?? (status.pid !== 0 || status.exitCode !== undefined || status.state === 'RUNNING');
}

/** The task as its agent gets it. An agent of any release runs all hooks in the task's spec. */
export function withoutSkippedHooks(task: Task): Task {
  if (!skipsHooks(task)) return task;
  const roles = rolesOf(task.labels);
  const preStart = task.spec.container.preStart.filter((_, index) => roles[index] !== 'skipped');
  return { ...task, spec: { ...task.spec, container: { ...task.spec.container, preStart } } };
}

/** The position in the Compose file, counted from 1, of the hook that has this index after `withoutSkippedHooks`. */
export function hookNumberOf({ labels }: Task, index: number): number {
  return rolesOf(labels).flatMap((role, at) => (role === 'skipped' ? [] : at + 1))[index] ?? index + 1;
}
