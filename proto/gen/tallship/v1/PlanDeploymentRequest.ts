// @ts-nocheck
// Original file: rehearsal.proto

import type { DesiredStackInput as _tallship_v1_DesiredStackInput, DesiredStack as _tallship_v1_DesiredStack } from '../../tallship/v1/DesiredStack.ts';

export interface PlanDeploymentRequestInput {
  'stack'?: (string);
  'desired'?: (_tallship_v1_DesiredStackInput);
  /**
   * Whether the deploy would roll back on failure, which needs the right to restore the last working revision.
   */
  'rollbackOnFailure'?: (boolean);
  /**
   * The tags of the images that the deploy would build, and that the client has not built.
   */
  'builds'?: (string)[];
}

export interface PlanDeploymentRequest {
  'stack': (string);
  'desired': (_tallship_v1_DesiredStack);
  /**
   * Whether the deploy would roll back on failure, which needs the right to restore the last working revision.
   */
  'rollbackOnFailure'?: (boolean);
  /**
   * The tags of the images that the deploy would build, and that the client has not built.
   */
  'builds': (string)[];
}
