// @ts-nocheck
// Original file: kept-operation.proto

import type { KeptCauseInput as _tallship_v1_KeptCauseInput, KeptCause as _tallship_v1_KeptCause } from '../../tallship/v1/KeptCause.ts';

/**
 * The operation that has left copies behind. All of its copies have the same value.
 */
export interface KeptOperationInput {
  'id'?: (string);
  'cause'?: (_tallship_v1_KeptCauseInput);
  /**
   * The stack that a deployment has changed.
   */
  'stack'?: (string);
  /**
   * The revision to which a rollback has returned.
   */
  'targetRevision'?: (number);
}

/**
 * The operation that has left copies behind. All of its copies have the same value.
 */
export interface KeptOperation {
  'id': (string);
  'cause': (_tallship_v1_KeptCause);
  /**
   * The stack that a deployment has changed.
   */
  'stack'?: (string);
  /**
   * The revision to which a rollback has returned.
   */
  'targetRevision'?: (number);
}
