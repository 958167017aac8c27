import type { ChangeInput } from '../../../proto/gen/tallship/v1/Change.ts';
import type { RestoreStackRevisionRequest } from '../../../proto/gen/tallship/v1/RestoreStackRevisionRequest.ts';
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import { isEqual, type Service } from '../../../proto/model/index.ts';
import { withNames } from '../../../proto/model/stacks/stack.ts';
import { restoredSpec } from '../../../proto/model/stacks/kept-scale.ts';
import { registryOf } from '../../../proto/model/images/registry.ts';
import { AppError, withDefaults } from '../../../proto/rpc/index.ts';
import { stoppedWarnings } from '../../../proto/model/stacks/stack-changes.ts';
import { namesIn, stopped, updateStack, type RestoreOptions } from '../../deployments/index.ts';
import type { RaftStatus } from '../../raft/index.ts';
import { announceServices, followProjectData, hasAnonymousVolumes } from '../../volumes/index.ts';
import { describeVolumeRollback } from '../../volumes/settings/index.ts';
import { declareReplicas, markCompleted, rejectedReleaseWarnings, replacesTasks } from '../../orchestrator/index.ts';
import { clusterVersion, viewAfter, type Transaction, type View } from '../../store/index.ts';
import { checkCapacity } from '../admission/capacity.ts';
import { planChanges } from '../objects/change.ts';
import { rollbackStatus } from '../services/change-service.ts';
import { lostPolicyWarnings } from '../network/network-policy.ts';
import { isAtRest, revisionsOf, servicesOfStack } from './stack-history.ts';
import { parseDeployedChange } from '../objects/object-change.ts';
import { lockedValueWarnings } from './variable-locks.ts';

/** Gives a stack the specs of a revision, with the checks of any other change. Idempotent. Returns warnings. */
export function restoreRevision(
  tx: Transaction,
  { stack, revision }: RestoreStackRevisionRequest,
  raft: RaftStatus,
  sparedIds: readonly string[] = [],
  { skipped = [], retried = [], completed = [], remainder }: RestoreOptions = {},
): string[] {
  const { view } = tx;
  const wanted = revisionsOf(view, stack).find(({ summary }) => summary.revision === revision);
  if (wanted === undefined) throw new AppError('notFound', `stack ${stack} has no revision ${revision}`);
  const live = servicesOfStack(view, stack).filter(
    ({ id, spec }) => !sparedIds.includes(id) && !skipped.includes(spec.name),
  );
  const counts = new Map(wanted.services.map(({ name, replicas }) => [name, replicas]));
  const added = live.filter(({ spec }) => !counts.has(spec.name));
  const kept = added.filter((service) => ownsData(view, service));
  const changes = [
    ...restoringChanges(
      view,
      { ...wanted, services: wanted.services.filter(({ name }) => !skipped.includes(name)) },
      live,
      retried,
    ),
    ...added.map((service): ChangeInput => ({
      action: kept.includes(service) ? 'UPDATE' : 'DELETE',
      object: { service: { id: service.id, spec: stopped(service.spec) } },
    })),
  ];
  const changed = planChanges(
    tx,
    changes.map((change) => ({ ...parseDeployedChange(withDefaults('Change', change)), isRestored: true })),
    raft,
    remainder,
  );
  for (const { id, spec, update } of live) {
    const isRetry = update.state === 'ROLLBACK_PAUSED' || update.state === 'UPDATE_PAUSED';
    // Mark the change as a rollback. An ordinary update could fail and be rolled back to the very spec that is being replaced.
    if (isRetry || tx.get('SERVICE', id)?.specVersion === 0) tx.patch('SERVICE', id, { update: rollbackStatus(spec) });
  }
  for (const { id, spec } of clusterVersion(view) < 3 ? [] : [...live, ...tx.created('SERVICE')])
    declareReplicas(tx, id, counts.get(spec.name));
  markCompleted(tx, [...live, ...tx.created('SERVICE')], completed);
  updateStack(tx, stack, () => ({ inputs: wanted.inputs }));
  // Drop the placement settings that a failed deploy stored for the scheduler, for services that it never went on to write.
  announceServices(tx, stack, []);
  const warnings = kept.map(
    ({ spec: { name } }) =>
      `service ${name} was stopped instead of removed, to keep its anonymous volumes; \`tsctl service rm ${name}\` deletes them`,
  );
  const restored = live.filter(({ spec }) => counts.has(spec.name));
  const idle = restored
    .filter(({ id, spec }) => tx.get('SERVICE', id)?.spec.replicas === 0 && counts.get(spec.name) !== 0)
    .map(
      ({ spec: { name } }) => `service ${name} stays scaled to 0; start it with \`tsctl service scale ${name}=COUNT\``,
    );
  const written = changed.flatMap(({ kind, object }) => (kind === 'SERVICE' && tx.get(kind, object.id)) || []);
  const after = viewAfter(tx);
  return [
    ...warnings,
    ...idle,
    ...rejectedReleaseWarnings(view, after, wanted.services),
    ...checkCapacity('rollback', { before: view, after, written }).warnings,
    ...describeVolumeRollback(view, written),
    ...lostPolicyWarnings(view, wanted.services),
    ...lockedValueWarnings(view, wanted.services),
    ...stoppedWarnings(restored),
  ];
}

function restoringChanges(
  view: View,
  revision: Revision,
  live: readonly Service[],
  retried: readonly string[],
): ChangeInput[] {
  const { networks, services } = revision;
  const byName = new Map(live.map((service) => [service.spec.name, service]));
  const missing = networks.filter(({ name }) => view.byName('NETWORK', name) === undefined);
  return [
    ...missing.map((spec): ChangeInput => ({ action: 'CREATE', object: { network: { spec } } })),
    ...services.map(({ task, ...rest }): ChangeInput => {
      const current = byName.get(rest.name);
      const container = { ...followProjectData(view, { ...rest, task }, current?.spec).task.container };
      // Prefer the service's current credentials for the same registry over those in the revision, because tokens expire.
      const { image, registryAuth } = current?.spec.task.container ?? container;
      if (registryAuth !== '' && registryOf(image) === registryOf(container.image))
        container.registryAuth = registryAuth;
      const { replicas } = restoredSpec({ ...rest, task }, revision, current);
      const adapt = retried.includes(rest.name) ? forceRestart : keepRestart;
      const service = {
        id: current?.id ?? '',
        spec: { ...rest, replicas, task: adapt({ ...task, container }, current, namesIn(view)) },
      };
      return { action: current === undefined ? 'CREATE' : 'UPDATE', object: { service } };
    }),
  ];
}

/**
 * Returns the revision's task spec with the service's current `forceUpdate` counter, if a finished restart is the only difference, because
 * undoing that would only restart the tasks again. During a restart, the revision's counter is restored, so the tasks that have not
 * restarted yet keep running.
 */
function keepRestart(task: TaskSpec, current: Service | undefined, names: ReturnType<typeof namesIn>): TaskSpec {
  if (current === undefined || !isAtRest(current)) return task;
  const { task: present } = withNames(current.spec, names);
  const kept = { ...task, forceUpdate: present.forceUpdate };
  return isEqual(kept, present) ? kept : task;
}

/** Returns the revision's task spec with a new `forceUpdate` counter, unless the spec differs enough to get new tasks without it. */
function forceRestart(task: TaskSpec, current: Service | undefined, names: ReturnType<typeof namesIn>): TaskSpec {
  if (current === undefined) return task;
  const { task: present } = withNames(current.spec, names);
  const forced = { ...task, forceUpdate: Math.max(task.forceUpdate, present.forceUpdate) + 1 };
  const same = { ...current.spec, task: { ...present, forceUpdate: task.forceUpdate } };
  return replacesTasks(same, { ...same, task }) ? task : forced;
}

/**
 * Whether a service has anonymous volumes, in its spec or according to the agents, which alone know those that an image declares. A
 * rollback stops such a service instead of removing it, because an agent before format version 4 would delete the volumes at once.
 */
function ownsData(view: View, { id, spec }: Service): boolean {
  if (spec.task.container.mounts.some(({ type, source }) => type === 'VOLUME' && source === '')) return true;
  return view.list('NODE').some((node) => hasAnonymousVolumes(view, node, id));
}
