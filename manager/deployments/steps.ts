/** What all kinds of step have in common, and the objects that each one writes. */
import type { Change, ChangeInput } from '../../proto/gen/tallship/v1/Change.ts';
import type { DeploymentStep, DeploymentStepInput } from '../../proto/gen/tallship/v1/DeploymentStep.ts';
import { canShare } from '../../proto/model/network/shared-network.ts';
import { changesOf } from '../../proto/model/stacks/stack-changes.ts';
import { planStack, type StackPlan, type Step } from '../../proto/model/stacks/stack-plan.ts';
import { withDefaults } from '../../proto/rpc/index.ts';
import type { View } from '../store/index.ts';
import type { DataPlan } from './data/plan.ts';
import { prunedObjects, unusedData } from './removal/prune.ts';
import { storedStack } from './stored/stored-stack.ts';

export const nothing = { services: [], networks: [], secrets: [], configs: [] };

export interface StepOptions {
  readonly detach: boolean;
  readonly rerunsExited?: boolean;
  /** For a rollback: whether it restores the revision's checkpoint too. */
  readonly withData?: boolean;
  /** The services whose current spec has not been seen to work. The deployment verifies them even if it does not change them. */
  readonly unverified: readonly string[];
  /** For a dry run: the tags of the images that a deploy would build. */
  readonly builds?: readonly string[];
}

export interface Steps {
  readonly plan: StackPlan;
  /** The changes to secrets and configs. They are applied on submission, so that a Deployment never holds their data. */
  readonly data: readonly Change[];
  readonly steps: readonly DeploymentStep[];
  /** What those steps do with existing volumes and directories. */
  readonly dataPlan: DataPlan;
  readonly optionalServices: readonly string[];
}

/** What a step writes, given the state in `view`. An update names no version, because the step has just read the object. */
export function changesOfStep(view: View, stack: string, step: DeploymentStep): Change[] {
  return changeInputsOf(view, stack, step).map(completeChange);
}

function changeInputsOf(view: View, stack: string, { action, services, networks, ids }: DeploymentStep): ChangeInput[] {
  switch (action) {
    case 'STEP_CREATE_STOPPED':
    case 'STEP_APPLY': {
      const stored = storedStack(view, stack);
      const unversioned = stored.services.map((service) => ({ ...service, version: 0 }));
      const own = networks.filter((spec) => !canShare(view.byName('NETWORK', spec.name), stack, spec));
      return changesOf(planStack({ ...nothing, services, networks: own }, { ...stored, services: unversioned }));
    }
    case 'STEP_RELEASE':
      return services.flatMap((spec): ChangeInput[] => {
        const id = view.byName('SERVICE', spec.name)?.id;
        return id === undefined ? [] : [{ action: 'UPDATE', object: { service: { id, spec } } }];
      });
    case 'STEP_PRUNE':
      return prunedObjects(view, ids);
    case 'STEP_CLEAN_UP':
      return unusedData(view, stack, ids);
    case 'STEP_WAIT':
    case 'STEP_RESTORE':
    case 'STEP_RECORD':
    case 'STEP_STOP':
    case 'STEP_START':
    case 'STEP_REMOVE':
    case 'STEP_DELETE_VOLUMES':
    case 'STEP_DELETE_FILES':
    case 'STEP_CLONE_DATA':
    case 'STEP_CHECKPOINT':
    case 'STEP_PREPARE_DATA':
    case 'STEP_REPLACE_DATA':
      return [];
  }
}

export function isWritten({ action }: Step<unknown>): boolean {
  return action === 'create' || action === 'update';
}

export function completeStep(step: DeploymentStepInput): DeploymentStep {
  return withDefaults('DeploymentStep', step);
}

export function completeChange(change: ChangeInput): Change {
  return withDefaults('Change', change);
}
