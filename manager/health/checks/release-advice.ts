/** The next step after a failed deploy or update. A plain rollback is suggested only if it cannot meet changed data or undo later work. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import { optionsOf, type Deployment, type Service, type Task } from '../../../proto/model/index.ts';
import { comparesErrors, pausedOnPull, ranOutOfMemory } from '../../../proto/model/legacy/error-kinds.ts';
import { describeRollbackHazard } from '../../../proto/model/services/rollback-hazard.ts';
import { completedTasks } from '../../../proto/model/services/convergence.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { isPaused } from '../../../proto/model/services/update-state.ts';
import { lastWorking } from '../../../proto/model/stacks/revisions.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import {
  dataChanger,
  earlierFailureWarnings,
  mayHaveChangedData,
  needsCheckpoint,
  rollbackWithData,
  unreadableDatabases,
} from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import { endWithAdvice, suggest, type Description, type Remedy } from '../check.ts';

type Advice = Pick<Description, 'cause' | 'remedy' | 'wait'>;

/** The advice has no command if nothing repairs the stack safely. The caller then suggests the command that shows the cause. */
export function deployAdvice(view: View, deployment: Deployment, cause: string): Partial<Advice> & { cause: string } {
  const { stack, rollback, workingRevision } = deployment.status;
  const later = view.lookup('DEPLOYMENT', 'stack', stack).findLast(({ recorded }) => recorded !== 'exempt');
  if (later?.status.state === 'DEPLOYMENT_RUNNING')
    return { cause, remedy: suggest('stack wait', stack), wait: 'a later deploy or rollback is running' };
  // Each run of a scheduled job has a spec version of its own, so such a job's version says nothing about later changes.
  const isChanged = (one: Service): boolean => one.specVersion > deployment.version && !optionsOf(one).schedule;
  const isOutdated = later?.id !== deployment.id || view.lookup('SERVICE', 'stack', stack).some(isChanged);
  const saved = view.get('REVISION', `${stack}/${deployment.status.checkpointRevision}`);
  const canRestore = !isOutdated && saved !== undefined && needsCheckpoint(view, deployment, saved);
  if (rollback !== undefined && rollback.error === undefined) {
    const logged = loggingService(view, deployment)?.spec.name;
    const history = suggest('stack history', '--no-trunc', stack);
    // The restore is not the entry's command, because the old version has started, and may have been taking writes for days.
    const wayBack = canRestore
      ? `if the previous version fails on the data, run \`${rollbackWithData(stack, rollback.revision)}\`, which sets the later writes aside${olderWayBack(view, saved)}`
      : undefined;
    return {
      cause: endWithAdvice(cause, wayBack),
      remedy: logged === undefined ? history : suggest('service logs', '--tail', '50', logged),
    };
  }
  const job = lateJob(view, deployment)?.spec.name;
  if (job !== undefined) {
    const what = rollback === undefined ? 'the deploy' : 'the rollback';
    return {
      cause: `${what} timed out while it waited for job ${job}, which has completed since; deploy again to finish the release`,
      remedy: suggest('service logs', '--tail', '50', job),
    };
  }
  const target = view.get('REVISION', `${stack}/${workingRevision}`);
  if (isOutdated) return { cause };
  // The services already have the specs of the restored revision, so repeating the rollback only finishes it.
  if (rollback?.restored && pausedOnPull(rollback.error?.message ?? ''))
    return {
      cause: `${cause}; once the registry serves the image, repeat the rollback`,
      remedy: suggest('stack rollback', stack, String(rollback.revision)),
    };
  if (canRestore) return checkpointAdvice(view, saved, cause);
  if (rollback !== undefined || target === undefined) return { cause };
  const hazard = dataChanger(view, deployment, target);
  return hazard === undefined
    ? { cause, remedy: suggest('stack rollback', stack, String(workingRevision)) }
    : { cause: `${cause}; ${describeRollbackHazard(hazard.spec.name)}` };
}

function olderWayBack(view: View, target: Revision): string {
  if (earlierFailureWarnings(view, target).length === 0) return '';
  return `; revision ${target.beforeFailures} has the data from before the earlier failures`;
}

function checkpointAdvice(view: View, target: Revision, cause: string): Advice {
  const [{ stack }, { revision }] = [target, target.summary];
  // Name an upgrade first, because it keeps all writes. It cannot be the entry's command, because it needs the project's files.
  const upgrades = unreadableDatabases(view, stack);
  const lead = upgrades.length > 0 ? `${upgrades.join('; ')}; or` : 'the release may have changed the data, so';
  return {
    cause: endWithAdvice(
      cause,
      `${lead} return to revision ${revision} with its checkpoint, which sets the later writes aside${olderWayBack(view, target)}`,
    ),
    remedy: suggest('stack rollback --with-data', stack, String(revision)),
  };
}

/** The revision whose checkpoint undoes a service's paused update, if that update belongs to a deployment that did not wait for it. */
function checkpointBefore(view: View, { id, spec, specVersion, update }: Service): Revision | undefined {
  const stack = stackOf(spec) ?? '';
  const deployment = view.lookup('DEPLOYMENT', 'stack', stack).findLast(({ recorded }) => recorded !== 'exempt');
  if (deployment === undefined || !isPaused(update.state) || specVersion <= deployment.startVersion) return undefined;
  const isOwn = (one: Service): boolean =>
    one.specVersion <= deployment.version ||
    optionsOf(one).schedule !== undefined ||
    (one.id === id && update.failure !== undefined);
  // A rollback of the stack would also undo the changes that users have made since.
  if (!view.lookup('SERVICE', 'stack', stack).every(isOwn)) return undefined;
  const earlier = view.lookup('REVISION', 'stack', stack).slice(0, -1);
  const number = deployment.targetRevision || lastWorking(earlier.map(({ summary }) => summary))?.revision;
  const target = earlier.find(({ summary }) => summary.revision === number);
  return target && needsCheckpoint(view, deployment, target) ? target : undefined;
}

/** The job for which a deployment waited until its timeout, if every service that it waited for has completed since. */
function lateJob(view: View, { status, blamedServices }: Deployment): Service | undefined {
  if ((status.rollback?.error ?? status.error)?.code !== 'timeout') return undefined;
  const services = blamedServices.map((name) => view.byName('SERVICE', name));
  const hasCompleted = (service: Service | undefined): boolean => {
    if (service === undefined) return false;
    const tasks = view.tasksOfService(service.id);
    return !tasks.some(isActive) && completedTasks(service, tasks).length >= Math.max(service.spec.replicas, 1);
  };
  return services.every(hasCompleted) ? services[0] : undefined;
}

/** The service that a deploy's error names, if its program exited or failed requests during that deploy. Only its log says why it did. */
function loggingService(
  view: View,
  { status, blamedServices, createdAtMs, updatedAtMs }: Deployment,
): Service | undefined {
  const hasCrashed = ({ status: { state, exitCode, atMs, error } }: Task): boolean =>
    state === 'FAILED' &&
    exitCode !== undefined &&
    !ranOutOfMemory({ error }) &&
    atMs >= createdAtMs &&
    atMs <= updatedAtMs;
  const blamed = view.lookup('SERVICE', 'stack', status.stack).filter(({ spec }) => blamedServices.includes(spec.name));
  const crashed = blamed.find(({ id }) => view.tasksOfService(id).some(hasCrashed));
  return crashed ?? (comparesErrors(status.error?.message ?? '') ? blamed[0] : undefined);
}

export function updateAdvice(view: View, service: Service, cause: string): Advice {
  const { spec, previousSpec, update } = service;
  const inspect = { cause, remedy: suggest('service ps', '--no-trunc', spec.name) };
  const undo = undoRotation(view, service);
  if (undo !== undefined) return { cause, remedy: undo };
  const saved = checkpointBefore(view, service);
  if (saved !== undefined) return checkpointAdvice(view, saved, cause);
  if (update.state !== 'UPDATE_PAUSED' || previousSpec === undefined) return inspect;
  return mayHaveChangedData(view, service, previousSpec.task.container)
    ? { ...inspect, cause: `${cause}; ${describeRollbackHazard(spec.name)}` }
    : { cause, remedy: suggest('service rollback', spec.name) };
}

/**
 * The command that undoes the rotation on which a service's update has failed, if there is one. A rollback of the service would leave the
 * new content under the name, where the next deploy would find it.
 */
function undoRotation(view: View, { spec, previousSpec, update }: Service): Remedy | undefined {
  const working = update.state === 'UPDATE_PAUSED' ? previousSpec : spec;
  for (const [kind, noun] of [
    ['SECRET', 'secret'],
    ['CONFIG', 'config'],
  ] as const)
    for (const { source } of working?.task.container[`${noun}s`] ?? []) {
      const rotation = view.get(kind, source)?.rotation;
      if (rotation !== undefined && view.byName(kind, rotation.name)?.rotation?.number === rotation.number + 1)
        return suggest(`${noun} rotate`, '--rollback', rotation.name);
    }
  return undefined;
}
