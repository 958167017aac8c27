// @ts-nocheck
// Original file: deployments.proto

import type { DeploymentStatusInput as _tallship_v1_DeploymentStatusInput, DeploymentStatus as _tallship_v1_DeploymentStatus } from '../../tallship/v1/DeploymentStatus.ts';
import type { DeploymentOptionsInput as _tallship_v1_DeploymentOptionsInput, DeploymentOptions as _tallship_v1_DeploymentOptions } from '../../tallship/v1/DeploymentOptions.ts';
import type { DeploymentStepInput as _tallship_v1_DeploymentStepInput, DeploymentStep as _tallship_v1_DeploymentStep } from '../../tallship/v1/DeploymentStep.ts';
import type { DeployedServiceInput as _tallship_v1_DeployedServiceInput, DeployedService as _tallship_v1_DeployedService } from '../../tallship/v1/DeployedService.ts';
import type { ServiceDependencyInput as _tallship_v1_ServiceDependencyInput, ServiceDependency as _tallship_v1_ServiceDependency } from '../../tallship/v1/ServiceDependency.ts';
import type { RouteNamesInput as _tallship_v1_RouteNamesInput, RouteNames as _tallship_v1_RouteNames } from '../../tallship/v1/RouteNames.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A deploy, rollback or other change of a stack, as a stored object. Its ID is `STACK/NUMBER`. Clients see only its status.
 */
export interface DeploymentInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'status'?: (_tallship_v1_DeploymentStatusInput);
  'requestId'?: (string);
  'options'?: (_tallship_v1_DeploymentOptionsInput);
  /**
   * The steps that remain. This list and `services` are emptied when the deployment ends.
   */
  'steps'?: (_tallship_v1_DeploymentStepInput)[];
  'stepStartedAtMs'?: (number | string | Long);
  'services'?: (_tallship_v1_DeployedServiceInput)[];
  /**
   * The services whose failure is only a warning, as in StackRevision.optional_services.
   */
  'optionalServices'?: (string)[];
  /**
   * The optional services that have failed, and are no longer waited for.
   */
  'failedServices'?: (string)[];
  /**
   * The revision status with which the current specs are recorded in the stack's history, or empty if they are not recorded yet. It is
   * `exempt` for a LifecycleRequest or a removal, which record no revision. Use `kindOf` to tell those apart.
   */
  'recorded'?: (string);
  /**
   * The revision that a rollback restores; 0 during a deploy.
   */
  'targetRevision'?: (number);
  /**
   * The store's version when the deploy or the rollback began.
   */
  'startVersion'?: (number | string | Long);
  /**
   * For a LifecycleRequest: `stop`, `start` or `restart`.
   */
  'verb'?: (string);
  /**
   * The dependencies between all services of the stack. Each deployment passes them on to the next.
   */
  'dependencies'?: (_tallship_v1_ServiceDependencyInput)[];
  /**
   * The stack's routes that worked before the first step. Absent if it had none.
   */
  'workingRoutes'?: (_tallship_v1_RouteNamesInput);
  /**
   * True if a route is down, although this deployment did not cause that. The revision then stays unverified.
   */
  'hasRouteDown'?: (boolean);
  /**
   * The services whose problems the last error describes, or those that a cancelled deploy did not reach.
   */
  'blamedServices'?: (string)[];
  /**
   * Present only if the deployment gave up on services that were late but had not failed. True if it had further changes to make.
   */
  'hadMoreSteps'?: (boolean);
  /**
   * The services that the deployment has stopped for STEP_REPLACE_DATA. They run again when it ends, whatever its outcome.
   */
  'pausedIds'?: (string)[];
  /**
   * True once STEP_REPLACE_DATA has made the new data current.
   */
  'hasReplacedData'?: (boolean);
  /**
   * True for a rollback with data.
   */
  'isWithData'?: (boolean);
  /**
   * See SubmitDeploymentRequest.only_sources.
   */
  'onlySources'?: (string)[];
  /**
   * The deployment's latest request to the proxies to probe the stack's routes again; see IngressService.probe_request_id.
   */
  'probeRequestId'?: (string);
}

/**
 * A deploy, rollback or other change of a stack, as a stored object. Its ID is `STACK/NUMBER`. Clients see only its status.
 */
export interface Deployment {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'status': (_tallship_v1_DeploymentStatus);
  'requestId': (string);
  'options': (_tallship_v1_DeploymentOptions);
  /**
   * The steps that remain. This list and `services` are emptied when the deployment ends.
   */
  'steps': (_tallship_v1_DeploymentStep)[];
  'stepStartedAtMs': (number);
  'services': (_tallship_v1_DeployedService)[];
  /**
   * The services whose failure is only a warning, as in StackRevision.optional_services.
   */
  'optionalServices': (string)[];
  /**
   * The optional services that have failed, and are no longer waited for.
   */
  'failedServices': (string)[];
  /**
   * The revision status with which the current specs are recorded in the stack's history, or empty if they are not recorded yet. It is
   * `exempt` for a LifecycleRequest or a removal, which record no revision. Use `kindOf` to tell those apart.
   */
  'recorded': (string);
  /**
   * The revision that a rollback restores; 0 during a deploy.
   */
  'targetRevision': (number);
  /**
   * The store's version when the deploy or the rollback began.
   */
  'startVersion': (number);
  /**
   * For a LifecycleRequest: `stop`, `start` or `restart`.
   */
  'verb'?: (string);
  /**
   * The dependencies between all services of the stack. Each deployment passes them on to the next.
   */
  'dependencies': (_tallship_v1_ServiceDependency)[];
  /**
   * The stack's routes that worked before the first step. Absent if it had none.
   */
  'workingRoutes'?: (_tallship_v1_RouteNames);
  /**
   * True if a route is down, although this deployment did not cause that. The revision then stays unverified.
   */
  'hasRouteDown': (boolean);
  /**
   * The services whose problems the last error describes, or those that a cancelled deploy did not reach.
   */
  'blamedServices': (string)[];
  /**
   * Present only if the deployment gave up on services that were late but had not failed. True if it had further changes to make.
   */
  'hadMoreSteps'?: (boolean);
  /**
   * The services that the deployment has stopped for STEP_REPLACE_DATA. They run again when it ends, whatever its outcome.
   */
  'pausedIds': (string)[];
  /**
   * True once STEP_REPLACE_DATA has made the new data current.
   */
  'hasReplacedData'?: (boolean);
  /**
   * True for a rollback with data.
   */
  'isWithData'?: (boolean);
  /**
   * See SubmitDeploymentRequest.only_sources.
   */
  'onlySources': (string)[];
  /**
   * The deployment's latest request to the proxies to probe the stack's routes again; see IngressService.probe_request_id.
   */
  'probeRequestId'?: (string);
}
