// @ts-nocheck
// Original file: canary.proto

import type { RejectionInput as _tallship_v1_RejectionInput, Rejection as _tallship_v1_Rejection } from '../../tallship/v1/Rejection.ts';

/**
 * The last releases of a service that visitors' requests have rejected, oldest first.
 */
export interface RejectionsInput {
  'releases'?: (_tallship_v1_RejectionInput)[];
}

/**
 * The last releases of a service that visitors' requests have rejected, oldest first.
 */
export interface Rejections {
  'releases': (_tallship_v1_Rejection)[];
}
