// @ts-nocheck
// Original file: specs.proto

import type { NodeRoleInput as _tallship_v1_NodeRoleInput, NodeRole as _tallship_v1_NodeRole } from '../../tallship/v1/NodeRole.ts';
import type { AvailabilityInput as _tallship_v1_AvailabilityInput, Availability as _tallship_v1_Availability } from '../../tallship/v1/Availability.ts';

export interface NodeSpecInput {
  /**
   * The desired role. A manager runs tsmanager and votes once it has caught up.
   */
  'role'?: (_tallship_v1_NodeRoleInput);
  'availability'?: (_tallship_v1_AvailabilityInput);
  'labels'?: ({[key: string]: string});
}

export interface NodeSpec {
  /**
   * The desired role. A manager runs tsmanager and votes once it has caught up.
   */
  'role': (_tallship_v1_NodeRole);
  'availability': (_tallship_v1_Availability);
  'labels': ({[key: string]: string});
}
