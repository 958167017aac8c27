/** The remedies for a failed deploy or update. A plain rollback comes first only if it cannot meet changed data or undo later work. */
import type { Revision } from '../../../proto/gen/tallship/v1/Revision.ts';
import type { Fault, FaultKind } from '../../../proto/model/health/faults/fault.ts';
import { stoppedServiceOf, updateFaultOf } from '../../../proto/model/health/recorded-faults.ts';
import { commandOf, suggest, type Remedy } from '../../../proto/model/health/remedy.ts';
import { logsRemedy, tasksRemedy } from '../../../proto/model/health/task-advice.ts';
import { isEqual, optionsOf, type Deployment, type Service } from '../../../proto/model/index.ts';
import { completedTasks } from '../../../proto/model/services/convergence.ts';
import { describeRollbackHazard } from '../../../proto/model/services/rollback-hazard.ts';
import { isActive } from '../../../proto/model/services/task-status.ts';
import { isPaused } from '../../../proto/model/services/update-state.ts';
import { isAutomaticRollback, isFailedRollback, isUndone, outcomeOf } from '../../../proto/model/stacks/deployment.ts';
import { isVerified, lastWorking } from '../../../proto/model/stacks/revisions.ts';
import { stackOf } from '../../../proto/model/stacks/stack.ts';
import {
  checkpointLossOf,
  dataChanger,
  isVerifiedLate,
  isWrittenByRollback,
  lastRelease,
  lateRevisionOf,
  mayNeedCheckpoint,
  needsCheckpoint,
  rollbackWithData,
  suggestRollbackWithData,
} from '../../deployments/index.ts';
import type { View } from '../../store/index.ts';
import type { Advice, Present, Remedies } from './advice.ts';
import { olderWayBack, toBackup, toCheckpoint } from './earlier-data.ts';
import { causeOf, culpritOf, evidenceOfDeployment, evidenceOfUpdate } from './evidence.ts';
import { restoreObstacleOf } from './lost-data.ts';
import { insteadOfRollback, labelAdvice } from './placement-advice.ts';
import { toPreviousSpec, undoRotation } from './previous-spec.ts';
import { ofCompletedUpdate } from './worse-release.ts';

export const releaseRemedies: Remedies = {
  'tasks-failed': ofRelease,
  'not-converged': ofRelease,
  'requests-failed': (fault, present) =>
    present.deployment === undefined &&
    present.service !== undefined &&
    updateFaultOf(present.service.update) === undefined
      ? ofCompletedUpdate(present.view, present.service)
      : ofRelease(fault, present),
  'route-down': ofRelease,
  'step-failed': ofRelease,
};

/** The faults of a task whose program has run, and has failed by itself. */
const ofProgram: ReadonlySet<string> = new Set<FaultKind>([
  'exited',
  'aborted',
  'hook-failed',
  'migration-failed',
  'check-fails',
  'check-timeout',
  'port-closed',
]);

function ofRelease(fault: Fault, present: Present): Advice[] {
  const { view, deployment, service } = present;
  if (deployment === undefined)
    return service ? withEvidence(ofUpdate(view, service), evidenceOfUpdate(fault, view, service)) : [];
  const { stack } = deployment.status;
  if (lastRelease(view, stack)?.status.state === 'DEPLOYMENT_RUNNING')
    return [{ remedy: suggest('stack wait', stack), wait: 'a later deploy or rollback is running' }];
  if (isVerifiedLate(view, deployment)) return [];
  const evidence = evidenceOfDeployment(fault, view, deployment);
  const back = withLoss(view, deployment, ofDeployment(fault, { ...present, deployment }, evidence.remedy));
  const labels = blamedSpecs(view, deployment).flatMap((spec) => labelAdvice(view, spec) ?? []);
  // Several services may lack the same label.
  const isNew = (one: Advice): boolean =>
    [...back, ...labels].find(({ remedy }) => isEqual(remedy, one.remedy)) === one;
  return [...withEvidence([...back, ...labels.filter(isNew)], evidence), ...ofContinuingUpdates(view, deployment)];
}

/** Says in the first remedy why there is no rollback with data, if the way back has lost its checkpoint. */
function withLoss(view: View, deployment: Deployment, [first, ...others]: readonly Advice[]): Advice[] {
  if (first === undefined) return [];
  const target = view.get('REVISION', `${deployment.status.stack}/${outcomeOf(deployment)?.wayBack?.revision}`);
  const loss = target && checkpointLossOf(view, target);
  if (target === undefined || loss === undefined || isFailedRollback(deployment)) return [first, ...others];
  const hints = [`the checkpoint of revision ${target.summary.revision} cannot be restored: ${loss}`, first.hint];
  return [{ ...first, hint: hints.filter(Boolean).join('; ') }, ...others];
}

function blamedSpecs(view: View, { blamedServices }: Deployment): Service['spec'][] {
  return blamedServices.flatMap((name) => view.byName('SERVICE', name)?.spec ?? []);
}

/** Stands in for a rollback that would leave a blamed service without a node, and so could not repair it. */
function ofUnplaceable(
  view: View,
  deployment: Deployment,
  number: number | undefined,
  inspect: Remedy,
): Advice | undefined {
  const { services = [] } = { ...view.get('REVISION', `${deployment.status.stack}/${number}`) };
  return services
    .filter(({ name }) => deployment.blamedServices.includes(name))
    .flatMap((spec) => insteadOfRollback(view, spec, inspect) ?? [])[0];
}

/** Advises waiting, if the updates that a deployment has timed out on are still running. */
function ofContinuingUpdates(view: View, deployment: Deployment): Advice[] {
  const { blamedServices, version, status } = deployment;
  if (outcomeOf(deployment)?.code !== 'timeout' || lateRevisionOf(view, deployment) === undefined) return [];
  const names = blamedServices.filter((name) => {
    const service = view.byName('SERVICE', name);
    return service?.update.state === 'UPDATING' && service.specVersion <= version;
  });
  if (names.length === 0) return [];
  const remedy = suggest('stack status', status.stack);
  return [
    { remedy, manual: `the update of ${names.join(', ')} continues; to see how it ends, run: ${commandOf(remedy)}` },
  ];
}

/** An entry shows only the first remedy, so that one also gets the log and the hint of the failed task. */
function withEvidence([first, ...others]: readonly Advice[], evidence: Advice | undefined): Advice[] {
  if (first === undefined || evidence === undefined) return [first ?? evidence ?? [], others].flat();
  const { logSource } = evidence;
  const hint = [evidence.hint, first.hint].filter(Boolean).join('; ');
  return [
    { ...first, ...(logSource !== undefined && { logSource }), ...(hint !== '' && { hint }) },
    ...others,
    evidence,
  ];
}

type Failed = Present & { readonly deployment: Deployment };

/** `inspect` shows the cause. It stands in where a hint has to come before any repair. */
function ofDeployment(fault: Fault, present: Failed, inspect: Remedy): Advice[] {
  const { view, deployment } = present;
  const { stack, state, rollback } = deployment.status;
  const { taskId = '', wayBack } = { ...outcomeOf(deployment) };
  // Each run of a scheduled job has a spec version of its own, so such a job's version says nothing about later changes.
  const isChanged = (one: Service): boolean => one.specVersion > deployment.version && !optionsOf(one).schedule;
  const isOutdated =
    lastRelease(view, stack)?.id !== deployment.id || view.lookup('SERVICE', 'stack', stack).some(isChanged);
  const revision = isOutdated ? undefined : view.get('REVISION', `${stack}/${wayBack?.checkpointRevision}`);
  const saved = revision && needsCheckpoint(view, deployment, revision) ? revision : undefined;
  const causeKind = causeOf(fault, view.get('TASK', taskId));
  if (isUndone(deployment)) {
    const hasLog = fault.kind === 'requests-failed' || causeKind === 'exited' || causeKind === 'aborted';
    const restored = isOutdated ? undefined : view.get('REVISION', `${stack}/${rollback?.revision}`);
    const isAtRisk = restored !== undefined && mayNeedCheckpoint(view, deployment, restored);
    return [afterUndo(view, deployment, { hasLog, saved: isAtRisk ? restored : saved })];
  }
  const job = lateJob(view, deployment)?.spec.name;
  if (job !== undefined)
    return [{ remedy: logsRemedy(job), hint: `job ${job} has completed since; deploy again to finish the release` }];
  if (isOutdated || state === 'DEPLOYMENT_SUPERSEDED') return [];
  const unplaceable = ofUnplaceable(view, deployment, wayBack?.revision, inspect);
  if (unplaceable !== undefined) return [unplaceable];
  const plain = suggest('stack rollback', stack, String(wayBack?.revision));
  // The services already have the specs of the restored revision, so repeating the rollback only finishes it.
  // If the data is not back yet, a plain rollback would start the old version on the new data.
  const lacksData = deployment.isWithData === true && deployment.hasReplacedData !== true;
  const repeat = lacksData ? suggestRollbackWithData(stack, deployment.targetRevision, deployment.onlySources) : plain;
  const retry = isFailedRollback(deployment) && { remedy: repeat, purpose: 'retry the rollback' };
  if (retry && rollback?.restored && causeKind === 'pull-failed')
    return [{ ...retry, hint: 'once the registry serves the image, repeat the rollback' }];
  const stopped = isOfProgram(fault, causeKind) ? stoppedServiceOf(fault) : undefined;
  if (retry && stopped !== undefined)
    return [{ ...retry, hint: `service ${stopped} was stopped; once it runs, repeat the rollback` }];
  const target = retry ? undefined : view.get('REVISION', `${stack}/${wayBack?.revision}`);
  const risky = target ? [{ remedy: plain, purpose: 'roll back if the old version can read the present data' }] : [];
  if (saved !== undefined) {
    const withData = toCheckpoint(view, saved);
    const left = revisionLeftBy(view, deployment);
    // Nothing shows that the data is why the old version fails, and there is a way to a working site that keeps all writes.
    if (left !== undefined) {
      const hint = `if the data is the cause, run \`${commandOf(withData.remedy)}\`, which sets the later writes aside${olderWayBack(view, saved)}`;
      const purpose = `return to revision ${left}, which worked before the rollback`;
      return [{ remedy: suggest('stack rollback', stack, String(left)), purpose, hint }, withData];
    }
    // An entry shows only the first remedy, so its hint names the rollback that keeps all writes.
    const other = target ? `; if the old version can read the data, run \`${commandOf(plain)}\`` : '';
    return [{ ...withData, hint: `${withData.hint}${other}` }, ...risky];
  }
  const backup = backupForRollback(fault, causeKind, present);
  const obstacle = backup.length > 0 ? restoreObstacleOf(present)?.reason : undefined;
  if (backup.length > 0 && obstacle === undefined) return backup.toSpliced(1, 0, ...(retry ? [retry] : []));
  const deferred = obstacle !== undefined && { hint: `a later release may have changed the data, but ${obstacle}` };
  if (deferred) return [{ remedy: inspect, ...deferred }, ...(retry ? [retry] : [])];
  // An entry shows only the first remedy, and a retry fails again until the cause is repaired.
  if (retry) return [{ remedy: inspect, hint: `to ${retry.purpose}, run \`${commandOf(repeat)}\`` }, retry];
  if (target === undefined) return withoutWorkingRevision(view, deployment);
  const hazard = dataChanger(view, deployment, target);
  if (hazard === undefined) {
    const first = { remedy: plain, purpose: 'roll back' };
    if (!mayNeedCheckpoint(view, deployment, target)) return [first];
    // The checkpoint comes second, because it sets writes aside, and the release may not use the data at all.
    const withData = toCheckpoint(view, target);
    const hint = `if the release has changed the data, run \`${commandOf(withData.remedy)}\`, which sets the later writes aside`;
    return [{ ...first, hint }, withData];
  }
  const hint = `${describeRollbackHazard(hazard.spec.name)}; if it can, run \`${commandOf(plain)}\``;
  return [{ remedy: inspect, hint }, ...risky];
}

/** The number of the verified revision that a user's plain rollback has replaced. */
function revisionLeftBy(view: View, deployment: Deployment): number | undefined {
  const { isWithData, targetRevision, status } = deployment;
  if (!isFailedRollback(deployment) || isAutomaticRollback(deployment) || isWithData === true) return undefined;
  const history = view.lookup('REVISION', 'stack', status.stack).map(({ summary }) => summary);
  const left = history.findLast((one) => one.restored !== targetRevision);
  return left && left.revision > targetRevision && isVerified(left) ? left.revision : undefined;
}

/** No revision of the stack has worked as a whole, but the previous release of a service whose update is paused may have served visitors. */
function withoutWorkingRevision(view: View, deployment: Deployment): Advice[] {
  const history = view.lookup('REVISION', 'stack', deployment.status.stack);
  const before = history.at(-2);
  if (before === undefined || lastWorking(history.map(({ summary }) => summary)) !== undefined) return [];
  if (deployment.hasReplacedData === true || dataChanger(view, deployment, before) !== undefined) return [];
  return deployment.blamedServices.flatMap((name) => {
    const service = view.byName('SERVICE', name);
    if (service?.update.state !== 'UPDATE_PAUSED' || !service.baseline?.workingRoutes.length) return [];
    const remedy = ofUpdate(view, service)[0]?.remedy;
    return remedy?.kind === 'service rollback' ? { remedy, purpose: `roll back ${name}` } : [];
  });
}

/** For a deploy that has been rolled back. `hasLog` says whether only the failed version's log says why it failed. */
function afterUndo(
  view: View,
  deployment: Deployment,
  { hasLog, saved }: { readonly hasLog: boolean; readonly saved: Revision | undefined },
): Advice {
  const { stack, rollback } = deployment.status;
  const logged = hasLog ? culpritOf(view, deployment) : undefined;
  const remedy = logged ? logsRemedy(logged.spec.name) : suggest('stack history', '--no-trunc', stack);
  if (saved === undefined) return { remedy };
  // The restore is not the entry's command, because the old version has started, and may have been taking writes for days.
  const wayBack = rollbackWithData(stack, rollback?.revision ?? 0);
  const hint = `if the previous version fails on the data, run \`${wayBack}\`, which sets the later writes aside${olderWayBack(view, saved)}`;
  return { remedy, hint };
}

function isOfProgram({ kind }: Fault, causeKind: string): boolean {
  return kind === 'requests-failed' || kind === 'route-down' || ofProgram.has(causeKind);
}

/**
 * The restore for a deployment after which a version that has worked runs again, and fails by itself. What has changed since it worked is
 * the data, so a still older release would fail too. The stack or only a blamed service may have been rolled back.
 */
function backupForRollback(fault: Fault, causeKind: string, { view, deployment }: Failed): Advice[] {
  const { status, blamedServices, hasReplacedData, updatedAtMs } = deployment;
  const { stack, rollback } = status;
  const blamed = blamedServices.flatMap((name) => view.byName('SERVICE', name) ?? []);
  // Earlier data has been tried already.
  if (hasReplacedData === true || blamed.some(({ restoredAtMs = 0 }) => restoredAtMs > updatedAtMs)) return [];
  if (rollback !== undefined)
    return rollback.restored && isOfProgram(fault, causeKind) ? toBackup(view, stack, rollback.revision) : [];
  const failsAgain = ({ update }: Service): boolean => {
    const own = update.state === 'ROLLBACK_PAUSED' ? updateFaultOf(update) : undefined;
    return own !== undefined && isOfProgram(own, causeOf(own));
  };
  const working = lastWorking(view.lookup('REVISION', 'stack', stack).map(({ summary }) => summary));
  return working && blamed.some(failsAgain) ? toBackup(view, stack, working.revision) : [];
}

/** The revision whose checkpoint undoes a service's paused update, if that update belongs to a deployment that did not wait for it. */
function checkpointBefore(view: View, { id, spec, specVersion, update }: Service): Revision | undefined {
  const stack = stackOf(spec) ?? '';
  const deployment = lastRelease(view, stack);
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
function lateJob(view: View, deployment: Deployment): Service | undefined {
  if (outcomeOf(deployment)?.code !== 'timeout') return undefined;
  const services = deployment.blamedServices.map((name) => view.byName('SERVICE', name));
  const hasCompleted = (service: Service | undefined): boolean => {
    if (service === undefined) return false;
    const tasks = view.tasksOfService(service.id);
    return !tasks.some(isActive) && completedTasks(service, tasks).length >= Math.max(service.spec.replicas, 1);
  };
  return services.every(hasCompleted) ? services[0] : undefined;
}

function ofUpdate(view: View, service: Service): Advice[] {
  const { spec, previousSpec, update } = service;
  const inspect = tasksRemedy(spec.name);
  const undo = undoRotation(view, update.state === 'UPDATE_PAUSED' ? previousSpec : spec);
  if (undo !== undefined) return [{ remedy: undo }];
  const saved = checkpointBefore(view, service);
  if (saved !== undefined) return [toCheckpoint(view, saved)];
  if (update.state !== 'UPDATE_PAUSED' || previousSpec === undefined || isWrittenByRollback(view, service))
    return [{ remedy: inspect }];
  return [toPreviousSpec(view, service, previousSpec, inspect)];
}
