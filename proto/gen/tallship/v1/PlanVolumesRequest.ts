// @ts-nocheck
// Original file: volumes.proto

import type { ServiceSpecInput as _tallship_v1_ServiceSpecInput, ServiceSpec as _tallship_v1_ServiceSpec } from '../../tallship/v1/ServiceSpec.ts';

export interface PlanVolumesRequestInput {
  'stack'?: (string);
  'services'?: (_tallship_v1_ServiceSpecInput)[];
  /**
   * If false, the scheduler remembers the services, so that those deployed first land where the later ones can run too.
   */
  'dryRun'?: (boolean);
  /**
   * If true, the services are the targets of a rollback, which keeps the volumes' standby copies and backups.
   */
  'isRollback'?: (boolean);
}

export interface PlanVolumesRequest {
  'stack': (string);
  'services': (_tallship_v1_ServiceSpec)[];
  /**
   * If false, the scheduler remembers the services, so that those deployed first land where the later ones can run too.
   */
  'dryRun': (boolean);
  /**
   * If true, the services are the targets of a rollback, which keeps the volumes' standby copies and backups.
   */
  'isRollback'?: (boolean);
}
