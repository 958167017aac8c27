// @ts-nocheck
// Original file: deployments.proto

import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';
import type { NetworkSpecInput as _tallship_v1_NetworkSpecInput, NetworkSpec as _tallship_v1_NetworkSpec } from '../../tallship/v1/NetworkSpec.ts';
import type { DataSpecInput as _tallship_v1_DataSpecInput, DataSpec as _tallship_v1_DataSpec } from '../../tallship/v1/DataSpec.ts';
import type { StartGroupInput as _tallship_v1_StartGroupInput, StartGroup as _tallship_v1_StartGroup } from '../../tallship/v1/StartGroup.ts';
import type { ServiceDependencyInput as _tallship_v1_ServiceDependencyInput, ServiceDependency as _tallship_v1_ServiceDependency } from '../../tallship/v1/ServiceDependency.ts';
import type { DeployInputsInput as _tallship_v1_DeployInputsInput, DeployInputs as _tallship_v1_DeployInputs } from '../../tallship/v1/DeployInputs.ts';
import type { PreviewSettingsInput as _tallship_v1_PreviewSettingsInput, PreviewSettings as _tallship_v1_PreviewSettings } from '../../tallship/v1/PreviewSettings.ts';
import type { LocalOverridesInput as _tallship_v1_LocalOverridesInput, LocalOverrides as _tallship_v1_LocalOverrides } from '../../tallship/v1/LocalOverrides.ts';
import type { StackImportInput as _tallship_v1_StackImportInput, StackImport as _tallship_v1_StackImport } from '../../tallship/v1/StackImport.ts';
import type { FreedPortsInput as _tallship_v1_FreedPortsInput, FreedPorts as _tallship_v1_FreedPorts } from '../../tallship/v1/FreedPorts.ts';

/**
 * Everything that a stack should consist of. References inside specs are names.
 */
export interface DesiredStackInput {
  'services'?: (_tallship_v1_ServiceSpecInput)[];
  'networks'?: (_tallship_v1_NetworkSpecInput)[];
  'secrets'?: (_tallship_v1_DataSpecInput)[];
  'configs'?: (_tallship_v1_DataSpecInput)[];
  /**
   * Groups of services in the order that `depends_on` requires. Services that are in no group are written first.
   */
  'groups'?: (_tallship_v1_StartGroupInput)[];
  /**
   * If true, the deploy removes the stack's services and networks that are not listed here.
   */
  'prune'?: (boolean);
  /**
   * The services whose Compose profile is not enabled. Neither they nor the objects that they use are pruned.
   */
  'inactiveServices'?: (string)[];
  /**
   * Volumes that must exist already.
   */
  'externalVolumes'?: (string)[];
  /**
   * The dependencies between `services`, and those of `omitted_services` on jobs among `services`. They are kept for later stops, starts
   * and restarts.
   */
  'dependencies'?: (_tallship_v1_ServiceDependencyInput)[];
  /**
   * Those of `inactive_services` whose profile is enabled, but that a deploy of named services leaves out.
   */
  'omittedServices'?: (string)[];
  /**
   * The inputs of the deploy. They are set by clients that let the leader adapt the specs to the running stack; see
   * proto/model/stacks/adapt-stack.ts.
   */
  'inputs'?: (_tallship_v1_DeployInputsInput);
  /**
   * The stack to clone data from. Before any service is written, each mount that has no data yet gets a clone of that stack's data.
   */
  'dataFrom'?: (string);
  /**
   * Set if the stack is a preview. Its specs must already be isolated from the original stack; see manager/previews/.
   */
  'preview'?: (_tallship_v1_PreviewSettingsInput);
  /**
   * Set by clients that compare their local variables with the stored ones.
   */
  'overrides'?: (_tallship_v1_LocalOverridesInput);
  /**
   * If true, each recognized database that gets another major version is dumped with its old image, and loaded with its new one.
   */
  'upgradesData'?: (boolean);
  /**
   * If true, each empty volume or directory that replaces one with data, at the same path of a service, gets a copy of that data.
   */
  'copiesData'?: (boolean);
  /**
   * The names of the jobs among `services` that are written as completed, and do not run. A restore sets them.
   */
  'completedJobs'?: (string)[];
  /**
   * Set by `stack import`. The stack must be new, and its services get this as `Service.importing`.
   */
  'importing'?: (_tallship_v1_StackImportInput);
  /**
   * For the plan of an import: the ports of the Docker containers that stop before the deploy, if their host is a node.
   */
  'freedPorts'?: (_tallship_v1_FreedPortsInput);
  /**
   * The names among `services` whose data is dumped and loaded if their image changes, although `upgrades_data` does not choose them.
   */
  'upgradedServices'?: (string)[];
}

/**
 * Everything that a stack should consist of. References inside specs are names.
 */
export interface DesiredStack {
  'services': (_tallship_v1_ServiceSpec)[];
  'networks': (_tallship_v1_NetworkSpec)[];
  'secrets': (_tallship_v1_DataSpec)[];
  'configs': (_tallship_v1_DataSpec)[];
  /**
   * Groups of services in the order that `depends_on` requires. Services that are in no group are written first.
   */
  'groups': (_tallship_v1_StartGroup)[];
  /**
   * If true, the deploy removes the stack's services and networks that are not listed here.
   */
  'prune': (boolean);
  /**
   * The services whose Compose profile is not enabled. Neither they nor the objects that they use are pruned.
   */
  'inactiveServices': (string)[];
  /**
   * Volumes that must exist already.
   */
  'externalVolumes': (string)[];
  /**
   * The dependencies between `services`, and those of `omitted_services` on jobs among `services`. They are kept for later stops, starts
   * and restarts.
   */
  'dependencies': (_tallship_v1_ServiceDependency)[];
  /**
   * Those of `inactive_services` whose profile is enabled, but that a deploy of named services leaves out.
   */
  'omittedServices': (string)[];
  /**
   * The inputs of the deploy. They are set by clients that let the leader adapt the specs to the running stack; see
   * proto/model/stacks/adapt-stack.ts.
   */
  'inputs'?: (_tallship_v1_DeployInputs);
  /**
   * The stack to clone data from. Before any service is written, each mount that has no data yet gets a clone of that stack's data.
   */
  'dataFrom'?: (string);
  /**
   * Set if the stack is a preview. Its specs must already be isolated from the original stack; see manager/previews/.
   */
  'preview'?: (_tallship_v1_PreviewSettings);
  /**
   * Set by clients that compare their local variables with the stored ones.
   */
  'overrides'?: (_tallship_v1_LocalOverrides);
  /**
   * If true, each recognized database that gets another major version is dumped with its old image, and loaded with its new one.
   */
  'upgradesData'?: (boolean);
  /**
   * If true, each empty volume or directory that replaces one with data, at the same path of a service, gets a copy of that data.
   */
  'copiesData'?: (boolean);
  /**
   * The names of the jobs among `services` that are written as completed, and do not run. A restore sets them.
   */
  'completedJobs': (string)[];
  /**
   * Set by `stack import`. The stack must be new, and its services get this as `Service.importing`.
   */
  'importing'?: (_tallship_v1_StackImport);
  /**
   * For the plan of an import: the ports of the Docker containers that stop before the deploy, if their host is a node.
   */
  'freedPorts'?: (_tallship_v1_FreedPorts);
  /**
   * The names among `services` whose data is dumped and loaded if their image changes, although `upgrades_data` does not choose them.
   */
  'upgradedServices': (string)[];
}
