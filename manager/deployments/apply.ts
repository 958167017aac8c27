/** Carries out a decision of `plan.ts`, by passing each kind of step to its subject. */
import type { DeploymentStep } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import { storeStackBaselines, withFailedRelease } from '../orchestrator/index.ts';
import { sinceVersion5 } from '../store/index.ts';
import type { Decision } from './plan.ts';
import { awaitsOldTasks } from './services/release.ts';
import { removeObjects } from './removal/removal.ts';
import type { DeploymentDraft } from './draft.ts';
import { halt, fail } from './failure.ts';
import { routesUnproven, performRecord, setRejected } from './record.ts';
import { failCompletedUpdate, followFailureAction, warnOfRollbacks } from './rollbacks/failure-actions.ts';
import { performRestore } from './rollbacks/restore.ts';
import { performStopOrStart, performWrite } from './services/write.ts';
import { giveWay } from './supersede.ts';

export function applyDecision(draft: DeploymentDraft, decision: Exclude<Decision, { type: 'wait' }>): void {
  switch (decision.type) {
    case 'perform':
      perform(draft, decision.step);
      return draft.next();
    case 'noteRoutes':
      if (decision.disproved !== undefined) draft.writer.disprove(draft.tx, decision.disproved, routesUnproven);
      storeStackBaselines(draft.tx, decision.baselines);
      return draft.set({ workingRoutes: decision.routes });
    case 'pass':
      if (decision.hasRouteDown) draft.set({ hasRouteDown: true });
      if (decision.progress.length > 0) draft.setStatus({ progress: [...decision.progress] });
      // A wait that is repeated after a prune finds the same warnings.
      draft.warn(decision.warnings.filter((one) => !draft.deployment.status.warnings.includes(one)));
      return draft.next();
    case 'requestProbes':
      return draft.set({ probeRequestId: decision.id });
    case 'setFailedRelease': {
      const service = draft.tx.get('SERVICE', decision.serviceId);
      if (service !== undefined)
        draft.tx.update('SERVICE', withFailedRelease(service, decision.release, decision.failed));
      return;
    }
    case 'explainWait':
      return draft.setStatus({ progress: [decision.line] });
    case 'skipOptional':
      draft.set({ failedServices: [...draft.deployment.failedServices, ...decision.names] });
      return draft.warn(decision.warnings);
    case 'fail':
      draft.setStatus({ progress: [...decision.progress] });
      warnOfRollbacks(draft, decision.names ?? []);
      draft.set(sinceVersion5(draft.tx.view, { blamedServices: [...(decision.names ?? [])] }));
      if (decision.isLate)
        draft.set(sinceVersion5(draft.tx.view, { hadMoreSteps: draft.deployment.steps.some(changesStack) }));
      if (!decision.hasOldRouteDown) setRejected(draft, decision.brokenIds ?? decision.rejectedIds ?? [], true);
      for (const id of decision.brokenIds ?? []) followFailureAction(draft, id, decision.error);
      for (const id of decision.crashedIds ?? []) failCompletedUpdate(draft, id, decision.error);
      if (decision.hasOldRouteDown) draft.set({ hasRouteDown: true });
      return decision.blamesUnchanged || decision.hasOldRouteDown
        ? halt(draft, decision.error)
        : fail(draft, decision.error, decision.isUnchanged);
    case 'report':
      draft.report(decision.results);
      draft.warn(decision.warnings);
      return decision.error === undefined ? draft.next() : fail(draft, decision.error);
    case 'superseded':
      return giveWay(draft, decision.name, decision.message);
    case 'finish':
      return draft.end('done');
  }
}

function perform(draft: DeploymentDraft, step: DeploymentStep): void {
  if (step.action === 'STEP_RESTORE') return performRestore(draft, step);
  if (step.action === 'STEP_RECORD') return performRecord(draft, step);
  if (step.action === 'STEP_REMOVE') return draft.report(removeObjects(draft.tx, draft.writer, step.ids));
  if (step.action === 'STEP_STOP' || step.action === 'STEP_START') return performStopOrStart(draft, step);
  performWrite(draft, step);
}

/** Whether a release is incomplete without a step. The wait for old tasks counts, because their settings are retained until it ends. */
function changesStack(step: DeploymentStep): boolean {
  return awaitsOldTasks(step) || !['STEP_WAIT', 'STEP_RECORD', 'STEP_CLEAN_UP'].includes(step.action);
}
