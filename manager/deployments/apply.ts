import type { DeployedService } from '../../proto/gen/tallship/v1/DeployedService.ts';
import type { DeploymentError } from '../../proto/gen/tallship/v1/DeploymentError.ts';
import type { DeploymentStatus } from '../../proto/gen/tallship/v1/DeploymentStatus.ts';
import type { DeploymentStep } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import type { RestoreItem } from '../../proto/gen/tallship/v1/RestoreItem.ts';
import type { Revision } from '../../proto/gen/tallship/v1/Revision.ts';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { deploymentFaultOf } from '../../proto/model/health/recorded-faults.ts';
import { isEqual, type Deployment, type Service } from '../../proto/model/index.ts';
import { isRolledBack } from '../../proto/model/services/convergence.ts';
import { describeRollbackHazard } from '../../proto/model/services/rollback-hazard.ts';
import { isAutomaticRollback, isRelease, isRollback, kindOf, phaseOf } from '../../proto/model/stacks/deployment.ts';
import { listChanges, planLines, stoppedWarnings } from '../../proto/model/stacks/stack-changes.ts';
import { planStack } from '../../proto/model/stacks/stack-plan.ts';
import { withNames, withoutRegistryAuth } from '../../proto/model/stacks/stack.ts';
import { AppError, decode } from '../../proto/rpc/index.ts';
import { acceptRelease, declareReplicas, markCompleted, protectionLostBy } from '../orchestrator/index.ts';
import { retainSettings, rollBack } from '../orchestrator/index.ts';
import { clusterVersion, sinceVersion5, type Transaction } from '../store/index.ts';
import { retryPreparationFor } from '../volumes/index.ts';
import { describeVolumeRollback, restoreMountLabels } from '../volumes/settings/index.ts';
import { forgetEarlierSpecs, needsOwnRevision, recordReplaced, versionConflictOf } from './data/replaced.ts';
import { earlierFailureWarnings, lossOf, type RollbackTarget } from './data/revision-data.ts';
import { copyConflictOf, mountWarningsOf } from './data/rollback-checks.ts';
import { unreadableDatabases } from './data/upgrade.ts';
import { markImporting } from './services/imports.ts';
import { describeReruns, restoredSpecs } from './waits/job-wait.ts';
import { performLifecycle, resume } from './services/lifecycle.ts';
import { errorOf, type Decision } from './plan.ts';
import { forgetPreview, keptVariablesWarnings } from './removal/preview-removal.ts';
import { assess, isSafeToRetry } from './waits/progress.ts';
import { awaitsOldTasks } from './services/release.ts';
import { remainderAfterStep } from './remainder.ts';
import { removeObjects } from './removal/removal.ts';
import { retriedServices } from './rollbacks/rollback-jobs.ts';
import { heldRoutes } from './routes/routes.ts';
import { keepsScale } from '../../proto/model/stacks/kept-scale.ts';
import { changesOfStep, completeStep, exitedTasks, isRunningCheck, rollbackSteps } from './steps.ts';
import { lastWorkingOf, namesIn, storedStack } from './stored/stored-stack.ts';
import { ended, recovering, rollingBack, withFailure, withWayBack, type Ending } from './transitions.ts';
import {
  hasUndoneItself,
  needsCheckpoint,
  rollsStackBack,
  upgradedDatabases,
  wantsStackRollback,
  warningsOfPlainRollback,
} from './rollbacks/way-back.ts';
import type { StackWriter } from './writer.ts';

const routesUnproven = { kind: 'routes-unproven', params: {} } as const;

/**
 * Applies the transitions of one deployment within one transaction. A step's completion and its effects are stored together, so each step
 * happens once.
 */
export class DeploymentUpdate {
  readonly #tx: Transaction;
  readonly #writer: StackWriter;
  #deployment: Deployment;

  constructor(tx: Transaction, writer: StackWriter, deployment: Deployment) {
    this.#tx = tx;
    this.#writer = writer;
    // A `specVersion` of 0 stands for the version of the stored deployment. Replace the 0 here, because this write changes the deployment's
    // version.
    const services = deployment.services.map((one) => ({
      ...one,
      specVersion: one.specVersion || deployment.version,
      sinceVersion: one.sinceVersion || deployment.version,
    }));
    this.#deployment = { ...deployment, services };
  }

  get deployment(): Deployment {
    return this.#deployment;
  }

  apply(decision: Exclude<Decision, { type: 'wait' }>): void {
    switch (decision.type) {
      case 'perform':
        this.#perform(decision.step);
        return this.#next();
      case 'noteRoutes':
        if (decision.disproved !== undefined) this.#writer.disprove(this.#tx, decision.disproved, routesUnproven);
        return this.#set({ workingRoutes: decision.routes });
      case 'pass':
        if (decision.hasRouteDown) this.#set({ hasRouteDown: true });
        if (decision.progress.length > 0) this.#setStatus({ progress: [...decision.progress] });
        // A wait that is repeated after a prune finds the same warnings.
        this.#warn(decision.warnings.filter((one) => !this.#deployment.status.warnings.includes(one)));
        return this.#next();
      case 'explainWait':
        return this.#setStatus({ progress: [decision.line] });
      case 'skipOptional':
        this.#set({ failedServices: [...this.#deployment.failedServices, ...decision.names] });
        return this.#warn(decision.warnings);
      case 'fail':
        this.#setStatus({ progress: [...decision.progress] });
        this.#warnOfRollbacks(decision.names ?? []);
        this.#set(sinceVersion5(this.#tx.view, { blamedServices: [...(decision.names ?? [])] }));
        if (decision.isLate)
          this.#set(sinceVersion5(this.#tx.view, { hadMoreSteps: this.#deployment.steps.some(changesStack) }));
        if (!decision.hasOldRouteDown) this.#setRejected(decision.brokenIds ?? [], true);
        for (const id of decision.brokenIds ?? []) this.#followFailureAction(id, decision.error);
        for (const id of decision.crashedIds ?? []) this.#failCompletedUpdate(id, decision.error);
        if (decision.hasOldRouteDown) this.#set({ hasRouteDown: true });
        return decision.blamesUnchanged || decision.hasOldRouteDown
          ? this.#halt(decision.error)
          : this.#fail(decision.error, decision.isUnchanged);
      case 'report':
        this.#report(decision.results);
        this.#warn(decision.warnings);
        return decision.error === undefined ? this.#next() : this.#fail(decision.error);
      case 'superseded':
        return this.#giveWay(decision.name, decision.message);
      case 'finish':
        return this.#end('done');
    }
  }

  /**
   * Ends this deployment in favor of a later one. If the specs that it has written so far are recorded as a revision, returns the new
   * history.
   */
  supersede(message: string, isStackRecorded: boolean, keep: number): Revision[] | undefined {
    const { recorded, steps } = this.#deployment;
    const isDown = assess(this.#tx.view, { ...this.#deployment, steps: steps.filter(isRunningCheck) }).length > 0;
    const isWriting =
      recorded === '' || steps.some(({ action, status }) => action === 'STEP_RECORD' && status === 'unverified');
    const history =
      isWriting && !isStackRecorded ? this.#record('unverified', errorOf('conflict', message), keep) : undefined;
    // A deployment that was already judged healthy counts as a success, because only the removal of leftovers remained.
    if (recorded === 'healthy' && !isDown) this.#end('done');
    else this.#abandon(message);
    return history;
  }

  /** Replaces the remaining steps with those that restore `target`. Ends as failed if they would be refused. */
  beginRollback(target: RollbackTarget, { withData = false } = {}): void {
    const { view, nowMs } = this.#tx;
    const { revision } = target.summary;
    const unverified = this.#writer.unverified(view, target.stack, nowMs);
    const { detach } = this.#deployment.options;
    const { steps, optionalServices, dataPlan } = rollbackSteps(view, target, { detach, unverified, withData });
    this.#set({
      steps: [...steps],
      stepStartedAtMs: nowMs,
      startVersion: view.version,
      services: [],
      optionalServices: [...optionalServices],
      failedServices: [],
      recorded: '',
      targetRevision: revision,
      ...(withData && clusterVersion(view) >= 6 && { isWithData: true }),
      onlySources: [...(target.onlySources ?? [])],
      hasRouteDown: false,
    });
    this.#setStatus(rollingBack(this.#deployment, revision));
    this.#warn(dataPlan.warnings);
    try {
      const conflict = versionConflictOf(view, target, withData) ?? copyConflictOf(view, target, withData);
      if (conflict !== undefined) throw conflict;
      this.#writer.checkRollback(view, target, steps);
      this.#warn(mountWarningsOf(view, target, withData));
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      this.#fail(errorOf(error.code, error.message));
    }
  }

  /** Completes STEP_PREPARE_DATA, and drops the line that said what it waited for. */
  endPreparation(): void {
    this.#setStatus({ progress: [] });
    this.#next();
  }

  /** Completes STEP_REPLACE_DATA, and writes the specs that belong to the new data. Their services stay stopped until their turn. */
  replaceData(items: readonly RestoreItem[]): void {
    const { steps, status, pausedIds } = this.#deployment;
    const [step, next] = steps;
    const remainder = remainderAfterStep(this.#tx.view, this.#deployment);
    this.#report(recordReplaced(this.#tx, this.#deployment, items));
    this.#set({ hasReplacedData: true });
    this.#next();
    if (next?.action === 'STEP_RESTORE') {
      this.apply({ type: 'perform', step: next });
      return forgetEarlierSpecs(this.#tx, pausedIds);
    }
    const services = steps
      .flatMap((one) => (one.action === 'STEP_APPLY' ? one.services : []))
      .filter(({ name }) => step?.dataChange?.services.includes(name));
    const changes = changesOfStep(this.#tx.view, status.stack, completeStep({ action: 'STEP_APPLY', services }));
    const written = this.#writer.change(this.#tx, changes, remainder);
    this.#retain(written);
    this.#awaitRoutes(written);
    const ids = services.flatMap(({ name }) => this.#tx.view.byName('SERVICE', name)?.id ?? []);
    forgetEarlierSpecs(this.#tx, ids);
    // End a failed update of the same spec, which would otherwise start the earlier version's tasks again.
    for (const id of ids)
      this.#tx.patch('SERVICE', id, { specVersion: 0, update: decode('UpdateStatus', Buffer.alloc(0)) });
    this.#expect(ids.flatMap((id) => this.#tx.get('SERVICE', id) ?? []));
  }

  #perform(step: DeploymentStep): void {
    if (step.action === 'STEP_RESTORE') return this.#restore(step);
    if (step.action === 'STEP_RECORD') {
      if (step.status === 'healthy') acceptRelease(this.#tx, this.#deployment.status.stack, step.ids);
      if (step.status === 'healthy' && !this.#deployment.hasRouteDown)
        this.#setRejected(
          this.#deployment.services.map(({ id }) => id),
          false,
        );
      return void this.#record(step.status);
    }
    if (step.action === 'STEP_REMOVE') return this.#report(removeObjects(this.#tx, this.#writer, step.ids));
    const { pausedIds } = this.#deployment;
    // In a deploy or a rollback, a stop is a pause for STEP_REPLACE_DATA. A service that the user has stopped stays stopped after it.
    const isPause = isRelease(this.#deployment);
    if (step.action === 'STEP_STOP') {
      const running = step.ids.filter((id) => this.#tx.get('SERVICE', id)?.stopped !== true);
      if (isPause) this.#set({ pausedIds: [...pausedIds, ...running] });
      return void performLifecycle(this.#tx, step);
    }
    if (step.action === 'STEP_START') {
      const ids = step.ids.filter((id) => !isPause || pausedIds.includes(id));
      return this.#expect(performLifecycle(this.#tx, { ...step, ids }));
    }
    const { view } = this.#tx;
    const changes = changesOfStep(view, this.#deployment.status.stack, step);
    const written = this.#writer.change(this.#tx, changes, remainderAfterStep(view, this.#deployment));
    markImporting(this.#tx, this.#deployment, written);
    const awaitedDeployment = this.#deployment.status.number;
    if (step.action === 'STEP_CREATE_STOPPED')
      for (const { id } of written) this.#tx.patch('SERVICE', id, { stopped: true, awaitedDeployment });
    for (const { name } of step.services.filter((spec) => step.action === 'STEP_APPLY' && !keepsScale(spec)))
      declareReplicas(this.#tx, view.byName('SERVICE', name)?.id ?? '');
    if (step.action === 'STEP_RELEASE') return this.#expect(written);
    if (step.action === 'STEP_CREATE_STOPPED') {
      // Do not track the spec of a service that a later step only starts, because another client may update that service in the meantime.
      const waiting = this.#deployment.steps.flatMap((one) => (one.action === 'STEP_START' ? one.services : []));
      return this.#expect(written.filter(({ spec }) => !waiting.some(({ name }) => name === spec.name)));
    }
    if (step.action !== 'STEP_APPLY')
      return this.#set({ services: this.#deployment.services.filter(({ id }) => !step.ids.includes(id)) });
    this.#retain(written);
    this.#awaitRoutes(written);
    markCompleted(this.#tx, written, step.completedJobs);
    const ids = new Map(written.map(({ id, spec }) => [spec.name, id]));
    this.#expect(
      step.services.flatMap(({ name }) => this.#resumed(ids.get(name) ?? view.byName('SERVICE', name)?.id ?? '') ?? []),
    );
  }

  /**
   * Resumes a service that a deploy applies, and returns it. Deploying the same spec again retries a paused update, whose cause may have
   * been temporary, such as a registry outage.
   */
  #resumed(id: string): Service | undefined {
    resume(this.#tx, id);
    const service = this.#tx.get('SERVICE', id);
    if (service !== undefined) retryPreparationFor(this.#tx, service);
    // A service that this deploy has stopped has no replica that a retry could take down.
    const isSafe = (one: Service): boolean =>
      this.#deployment.pausedIds.includes(id) || isSafeToRetry(one, this.#tx.view.tasksOfService(id));
    if (service?.update.state === 'UPDATE_PAUSED' && isSafe(service))
      this.#tx.patch('SERVICE', id, { specVersion: 0, update: decode('UpdateStatus', Buffer.alloc(0)) });
    for (const task of service && this.#deployment.options.rerunsExited ? exitedTasks(this.#tx.view, service) : [])
      this.#tx.patch('TASK', task.id, { desiredState: 'SHUTDOWN' });
    return this.#tx.get('SERVICE', id);
  }

  #retain(written: readonly Service[]): void {
    if (!this.#deployment.steps.some(awaitsOldTasks)) return;
    for (const before of written.flatMap(({ id }) => this.#tx.view.get('SERVICE', id) ?? []))
      retainSettings(this.#tx, before, { isRelease: true });
  }

  #awaitRoutes(written: readonly Service[]): void {
    if (clusterVersion(this.#tx.view) < 4) return;
    for (const service of written) {
      const names = heldRoutes(this.#tx.view, service);
      if (!isEqual(names, service.awaitedRoutes?.names ?? []))
        this.#tx.patch('SERVICE', service.id, { awaitedRoutes: { names } });
    }
  }

  #restore(step: DeploymentStep): void {
    const { targetRevision: revision, status } = this.#deployment;
    const reruns = describeReruns(this.#tx.view, this.#deployment, step);
    const skipped = step.services.map(({ name }) => name);
    const retried = retriedServices(this.#tx.view, this.#deployment);
    const remainder = remainderAfterStep(this.#tx.view, this.#deployment);
    const options = { skipped, retried, completed: step.completedJobs, remainder };
    const restored = this.#writer.restore(this.#tx, status.stack, revision, step.ids, options);
    const paused = stoppedWarnings(restored.services.filter(({ id }) => this.#deployment.pausedIds.includes(id)));
    const warnings = restored.warnings.filter((one) => !paused.includes(one));
    const services = restored.services.filter(({ spec }) => !skipped.includes(spec.name));
    // A later restore step adds nothing to the plan. It restores jobs that have waited for their dependencies, or only removes the services
    // that the first step left running.
    if (status.rollback?.restored) {
      if (skipped.length > 0) this.#expect(services);
      return this.#warn(warnings.filter((one) => !status.warnings.includes(one)));
    }
    this.#retain(services);
    this.#awaitRoutes(services);
    const others = { networks: [], secrets: [], configs: [] };
    const specs = [
      ...services.map(({ spec }) => withNames(spec, namesIn(this.#tx))),
      ...restoredSpecs(this.#tx.view, this.#deployment).filter(({ name }) => skipped.includes(name)),
    ].map(withoutRegistryAuth);
    const plan = planStack({ ...others, services: specs }, { ...storedStack(this.#tx.view, status.stack), ...others });
    this.#set({ services: services.map((service) => expectationOf(service, 0)) });
    this.#setStatus({
      rollback: { revision, restored: true, plan: [...planLines(plan, true), ...reruns] },
      progress: [],
    });
    // Show the rollback's changes only for a requested rollback. After a failed deploy, the status keeps the changes that failed.
    if (kindOf(this.#deployment) === 'KIND_ROLLBACK') this.#setStatus({ changes: changesFor(plan, true) });
    this.#warn(warnings);
  }

  #expect(services: readonly Service[]): void {
    const ids = new Set(services.map(({ id }) => id));
    const others = this.#deployment.services.filter(({ id }) => !ids.has(id));
    this.#set({ services: [...others, ...services.map((service) => expectationOf(service, 0))] });
  }

  #record(status: string, error?: DeploymentError, keep = 0, ownSpecs: readonly ServiceSpec[] = []): Revision[] {
    const { targetRevision: restored, optionalServices, options, recorded, steps, status: own } = this.#deployment;
    const isAutomatic = isAutomaticRollback(this.#deployment);
    const isUnproven = status === 'healthy' && this.#deployment.hasRouteDown;
    const awaitsUnchanged = status === 'healthy' && !isUnproven && steps.some(isRunningCheck);
    const request = {
      stack: own.stack,
      action: isRollback(this.#deployment) ? 'rollback' : 'deploy',
      // An automatic rollback gets no message, because the user's message describes the failed deploy.
      message: isAutomatic ? '' : options.message,
      status: awaitsUnchanged || isUnproven ? 'unverified' : status,
      error: error?.message ?? '',
      restored,
      optionalServices,
      keep: keep || lastWorkingOf(this.#tx.view.lookup('REVISION', 'stack', own.stack))?.summary.revision || 0,
    };
    const history = this.#writer.record(this.#tx, request, own.actor, {
      awaitsUnchanged,
      ownSpecs,
      fault: status !== 'failed' && this.#deployment.hasRouteDown ? routesUnproven : error?.fault,
      // An automatic rollback begins long after its deployment.
      ...(!isAutomatic && { startedAtMs: this.#deployment.createdAtMs }),
      amends: recorded === 'unverified' ? own.revision : 0,
      hasNewData: needsOwnRevision(this.#deployment),
      isEarly:
        own.changes.length > 0 &&
        steps[0]?.action === 'STEP_RECORD' &&
        steps.some((step) => step.action === 'STEP_APPLY' && changesOfStep(this.#tx.view, own.stack, step).length > 0),
    });
    this.#set({ recorded: status });
    // Stop tracking the services once the revision is healthy, so that later changes to them do not alter the outcome.
    if (status === 'healthy') this.#set({ services: [] });
    this.#setStatus({ revision: history.at(-1)?.summary.revision ?? 0 });
    return history;
  }

  /** Records whether the services' specs have failed their visitors, which keeps such a spec from becoming a service's rollback target. */
  #setRejected(ids: readonly string[], isRejected: boolean): void {
    if (clusterVersion(this.#tx.view) < 5) return;
    for (const service of ids.flatMap((id) => this.#tx.get('SERVICE', id) ?? [])) {
      const { isRejected: wasRejected = false, ...update } = service.update;
      if (wasRejected !== isRejected)
        this.#tx.patch('SERVICE', service.id, { update: { ...update, ...(isRejected && { isRejected }) } });
    }
  }

  /** Applies the `failure_action` of a service whose new tasks have crashed after the orchestrator had completed its update. */
  #failCompletedUpdate(id: string, error: DeploymentError): void {
    const { startVersion, recorded } = this.#deployment;
    const service = this.#tx.get('SERVICE', id);
    if (service?.update.state !== 'UPDATE_COMPLETED' || service.specVersion <= startVersion) return;
    // Once the revision is recorded as healthy, the services that the old version needs may be gone.
    if (recorded === 'healthy' || !isRelease(this.#deployment) || isRollback(this.#deployment)) return;
    const { failureAction } = service.spec.update;
    if (failureAction === 'FAILURE_ROLLBACK') return this.#followFailureAction(id, error);
    if (failureAction === 'FAILURE_CONTINUE' || rollsStackBack(this.#tx.view, this.#deployment)) return;
    const { succeeded: _succeeded, ...update } = service.update;
    const paused = { message: `update paused: ${error.message}`, fault: deploymentFaultOf(error) };
    this.#tx.patch('SERVICE', id, { update: { ...update, ...paused, state: 'UPDATE_PAUSED', completedAtMs: 0 } });
  }

  /**
   * Rolls back one failed service whose `failure_action` is rollback, because the orchestrator does so only for new tasks that run beside
   * old ones. Does nothing if the whole stack will be rolled back.
   */
  #followFailureAction(id: string, error: DeploymentError): void {
    const { status, startVersion } = this.#deployment;
    const service = this.#tx.get('SERVICE', id);
    if (service?.spec.update.failureAction !== 'FAILURE_ROLLBACK' || service.specVersion <= startVersion) return;
    if (rollsStackBack(this.#tx.view, this.#deployment) || isRollback(this.#deployment)) return;
    const update = {
      state: 'ROLLING_BACK',
      message: `update failed, rolling back: ${error.message}`,
      failure: error.message,
      fault: deploymentFaultOf(error),
      startedAtMs: 0,
      completedAtMs: 0,
      specVersion: 0,
    } as const;
    const losses = rollBack(this.#tx, service, update, this.#tx.nowMs, restoreMountLabels);
    if (this.#tx.get('SERVICE', id)?.update.state === 'ROLLING_BACK')
      this.#warn([
        `service ${service.spec.name} is being rolled back, because its failure_action is rollback; ` +
          `to see how the rollback ends, run: tsctl stack status ${status.stack}`,
        ...losses,
      ]);
  }

  /**
   * Names the protection that the services lose by their own rollbacks, except those that the error has `reported`. A service that is still
   * updating may roll back after the deployment has ended, when no client is left to print the loss.
   */
  #warnOfRollbacks(reported: readonly string[]): void {
    const { services, failedServices } = this.#deployment;
    const { view } = this.#tx;
    for (const { id, name, specVersion } of services) {
      const service = view.get('SERVICE', id);
      if (service === undefined || [...reported, ...failedServices].includes(name)) continue;
      const { spec, previousSpec = spec, update } = service;
      if (update.failure !== undefined && isRolledBack(service, specVersion))
        this.#warn([`the update of ${name} failed too, and was rolled back (${update.failure})`]);
      const isUpdating = update.state === 'UPDATING' && spec.update.failureAction === 'FAILURE_ROLLBACK';
      if (!isUpdating || rollsStackBack(view, this.#deployment)) continue;
      const losses = [
        ...protectionLostBy(view, service, previousSpec),
        ...describeVolumeRollback(view, [{ ...service, spec: previousSpec }]),
      ];
      if (losses.length > 0)
        this.#warn([
          `${name} is still updating, and rolls back if that fails; with the rollback, ${losses.join('; ')}`,
        ]);
    }
  }

  /** Fails a deploy without a rollback for a fault that is older than the deploy, such as an unchanged dependency that is down. */
  #halt(error: DeploymentError): void {
    this.#setError(error);
    this.#record('unverified', error);
    this.#end('failed');
  }

  #fail(error: DeploymentError, isUnchanged = false): void {
    const { options, recorded, status, steps, hasReplacedData = false } = this.#deployment;
    const { view } = this.#tx;
    const phase = phaseOf(this.#deployment);
    if (phase === 'PHASE_RECOVERING') {
      this.#warn([`the old version has not started again: ${error.message}`]);
      return this.#end('failed');
    }
    this.#setError(error);
    if (phase === 'PHASE_ROLLING_BACK')
      this.#adviseCheckpoint(view.get('REVISION', `${status.stack}/${status.rollback?.revision}`));
    else if (steps[0]?.action === 'STEP_CHECKPOINT' || steps.some(({ dataChange }) => dataChange !== undefined))
      return this.#recover();
    const isRecorded = recorded === 'healthy' || !isRelease(this.#deployment) || isRunningCheck(steps[0]);
    const hasSameSpecs = isUnchanged || status.rollback?.restored === false;
    if ((isRecorded || hasSameSpecs) && !needsOwnRevision(this.#deployment)) return this.#end('failed');
    const working = lastWorkingOf(this.#record('failed', error));
    if (phase === 'PHASE_ROLLING_BACK') return this.#end('failed');
    this.#warn(unreadableDatabases(view, status.stack).filter((one) => !status.warnings.includes(one)));
    const rollsBack = wantsStackRollback(this.#deployment);
    const upgraded = working === undefined || rollsBack || hasReplacedData ? [] : upgradedDatabases(view, working);
    this.#warn(upgraded.map(describeRollbackHazard));
    // The view lacks the rollbacks of this transaction, but a deploy directly after a revision has started from its specs.
    const isBackAt = (one: Revision): boolean =>
      hasUndoneItself(this.#tx, this.#deployment) &&
      (this.#deployment.status.revision === one.summary.revision + 1 || this.#writer.isCurrent(view, one));
    const isPlain = working !== undefined && upgraded.length === 0 && !hasReplacedData && !isBackAt(working);
    if (isPlain) this.#setStatus(withWayBack(this.#deployment, { revision: working.summary.revision }));
    if (options.rollbackOnFailure && hasReplacedData)
      this.#warn([`stack ${status.stack} is not rolled back, because that would discard the writes to its new data`]);
    this.#adviseCheckpoint(working);
    if (working !== undefined && (rollsBack || isBackAt(working)))
      this.#warn(warningsOfPlainRollback(view, this.#deployment, working));
    if (!rollsBack) return this.#end('failed');
    if (working !== undefined) return this.beginRollback(working);
    this.#warn([`stack ${status.stack} is not rolled back, because it has no earlier revision that worked`]);
    this.#end('failed');
  }

  #adviseCheckpoint(target: Revision | undefined): void {
    if (target === undefined) return;
    const loss = lossOf(this.#tx.view, target);
    if (loss !== undefined)
      this.#warn([`the checkpoint of revision ${target.summary.revision} cannot be restored: ${loss}`]);
    if (!needsCheckpoint(this.#tx.view, this.#deployment, target)) return;
    this.#setStatus(withWayBack(this.#deployment, { checkpointRevision: target.summary.revision }));
    this.#warn(earlierFailureWarnings(this.#tx.view, target));
  }

  /** Ends a deploy that has failed before it wrote a spec. It first waits until the services that it has stopped run again. */
  #recover(): void {
    const { pausedIds } = this.#deployment;
    const services = performLifecycle(this.#tx, completeStep({ action: 'STEP_START', ids: pausedIds }));
    if (services.length === 0) return this.#end('failed');
    this.#expect(services);
    const wait = completeStep({ action: 'STEP_WAIT', conditions: services.map(({ spec: { name } }) => ({ name })) });
    this.#set({ steps: [wait], stepStartedAtMs: this.#tx.nowMs, status: recovering(this.#deployment) });
  }

  /**
   * Ends the deployment because another client has changed or removed the service `name`. The revision gets the specs that the deployment
   * has left, so that the other client's change is recorded apart from it, as `untracked`.
   */
  #giveWay(name: string, message: string): void {
    const { recorded, services, startVersion, options, status } = this.#deployment;
    const isGone = this.#tx.view.lookup('SERVICE', 'stack', status.stack).every(({ removing }) => removing);
    if (isGone || (recorded !== '' && recorded !== 'unverified')) return this.#abandon(message);
    const hasWritten =
      needsOwnRevision(this.#deployment) || services.some(({ specVersion }) => specVersion > startVersion);
    const ownSpecs = services.map(({ spec }) => spec);
    if (hasWritten || recorded === 'unverified') this.#record('unverified', errorOf('conflict', message), 0, ownSpecs);
    if (isRollback(this.#deployment)) return this.#abandon(message);
    if (!hasWritten)
      return this.#abandon(`${message}; the deploy was cancelled before it changed a service; deploy again`);
    this.#set(sinceVersion5(this.#tx.view, { blamedServices: this.#unreached() }));
    const outcome = `the deploy was cancelled${options.rollbackOnFailure ? ' and not rolled back' : ''}`;
    const text = `${message}; ${outcome}, so the stack may be partly updated`;
    this.#setError({ ...errorOf('conflict', text), serviceName: name });
    this.#end('interrupted');
  }

  /** The names of the services that the remaining steps would have changed, started or removed. */
  #unreached(): string[] {
    const { steps, status } = this.#deployment;
    const names = steps.flatMap(({ action, services, ids }) =>
      action === 'STEP_PRUNE'
        ? ids.map((id) => this.#tx.view.get('SERVICE', id)?.spec.name)
        : services.map(({ name }) => name),
    );
    return status.changes.flatMap(({ kind, name }) => (kind === 'service' && names.includes(name) ? name : []));
  }

  /** Ends the deployment as superseded. Nothing is rolled back, because that would also undo the change that superseded it. */
  #abandon(message: string): void {
    this.#setError(errorOf('conflict', message));
    this.#end('superseded');
  }

  #setError(error: DeploymentError): void {
    this.#setStatus(withFailure(this.#deployment, error));
  }

  #next(): void {
    this.#set({ steps: this.#deployment.steps.slice(1), stepStartedAtMs: this.#tx.nowMs });
    if (this.#deployment.steps.length === 0) this.#end('done');
  }

  #end(ending: Ending): void {
    const { recorded, status } = this.#deployment;
    if (recorded === 'healthy' && !isRollback(this.#deployment))
      this.#writer.conclude(this.#tx, status.stack, status.revision, status.error);
    if (kindOf(this.#deployment) === 'KIND_REMOVAL' && ending === 'done') {
      forgetPreview(this.#tx, status);
      this.#warn(keptVariablesWarnings(this.#tx, status.stack));
    }
    for (const id of this.#deployment.pausedIds) resume(this.#tx, id);
    this.#set({ steps: [], services: [], pausedIds: [], status: ended(this.#deployment, ending) });
  }

  #report(results: readonly string[]): void {
    this.#setStatus({ results: [...this.#deployment.status.results, ...results] });
  }

  #warn(warnings: readonly string[]): void {
    this.#setStatus({ warnings: [...this.#deployment.status.warnings, ...warnings] });
  }

  #setStatus(fields: Partial<DeploymentStatus>): void {
    this.#set({ status: { ...this.#deployment.status, ...fields } });
  }

  #set(fields: Partial<Deployment>): void {
    this.#deployment = { ...this.#deployment, ...fields };
    this.#tx.update('DEPLOYMENT', this.#deployment);
  }
}

/** Whether a release is incomplete without a step. The wait for old tasks counts, because their settings are retained until it ends. */
function changesStack(step: DeploymentStep): boolean {
  return awaitsOldTasks(step) || !['STEP_WAIT', 'STEP_RECORD', 'STEP_CLEAN_UP'].includes(step.action);
}

export function expectationOf({ id, spec, specVersion }: Service, sinceVersion: number): DeployedService {
  return { id, name: spec.name, spec: withoutRegistryAuth(spec), specVersion, sinceVersion };
}

export function changesFor(...plan: Parameters<typeof listChanges>): DeploymentStatus['changes'] {
  return listChanges(...plan).map(({ kind, name, action, differences }) => ({
    kind,
    name,
    action,
    differences: [...differences],
  }));
}
