// @ts-nocheck
// Original file: specs.proto

import type { ContainerSpecInput as _tallship_v1_ContainerSpecInput, ContainerSpec as _tallship_v1_ContainerSpec } from '../../tallship/v1/ContainerSpec.ts';
import type { ResourcesInput as _tallship_v1_ResourcesInput, Resources as _tallship_v1_Resources } from '../../tallship/v1/Resources.ts';
import type { RestartPolicyInput as _tallship_v1_RestartPolicyInput, RestartPolicy as _tallship_v1_RestartPolicy } from '../../tallship/v1/RestartPolicy.ts';
import type { PlacementInput as _tallship_v1_PlacementInput, Placement as _tallship_v1_Placement } from '../../tallship/v1/Placement.ts';
import type { NetworkWishInput as _tallship_v1_NetworkWishInput, NetworkWish as _tallship_v1_NetworkWish } from '../../tallship/v1/NetworkWish.ts';
import type { LogDriverInput as _tallship_v1_LogDriverInput, LogDriver as _tallship_v1_LogDriver } from '../../tallship/v1/LogDriver.ts';

export interface TaskSpecInput {
  'container'?: (_tallship_v1_ContainerSpecInput);
  'limits'?: (_tallship_v1_ResourcesInput);
  /**
   * Resources that the scheduler reserves on the node.
   */
  'reservations'?: (_tallship_v1_ResourcesInput);
  'restart'?: (_tallship_v1_RestartPolicyInput);
  'placement'?: (_tallship_v1_PlacementInput);
  'networks'?: (_tallship_v1_NetworkWishInput)[];
  'logDriver'?: (_tallship_v1_LogDriverInput);
  /**
   * Incremented to replace all tasks when nothing else has changed.
   */
  'forceUpdate'?: (number);
}

export interface TaskSpec {
  'container': (_tallship_v1_ContainerSpec);
  'limits': (_tallship_v1_Resources);
  /**
   * Resources that the scheduler reserves on the node.
   */
  'reservations': (_tallship_v1_Resources);
  'restart': (_tallship_v1_RestartPolicy);
  'placement': (_tallship_v1_Placement);
  'networks': (_tallship_v1_NetworkWish)[];
  'logDriver'?: (_tallship_v1_LogDriver);
  /**
   * Incremented to replace all tasks when nothing else has changed.
   */
  'forceUpdate': (number);
}
