// @ts-nocheck
// Original file: volumes.proto

import type { LeftoverOperationInput as _tallship_v1_LeftoverOperationInput, LeftoverOperation as _tallship_v1_LeftoverOperation } from '../../tallship/v1/LeftoverOperation.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Why a copy is left over. A standalone container may still mount the copy, which only its node knows.
 */
export interface LeftoverInput {
  /**
   * `set-aside`, `stale` or `unused`.
   */
  'kind'?: (string);
  /**
   * Where the copy came from, for display, such as `restore of shop_db`.
   */
  'origin'?: (string);
  /**
   * When the copy was set aside or replaced.
   */
  'sinceMs'?: (number | string | Long);
  /**
   * What a user should know before removing the copy, such as the rollback that needs it.
   */
  'warnings'?: (string)[];
  /**
   * Absent if nothing tells which operation has left the copy.
   */
  'operation'?: (_tallship_v1_LeftoverOperationInput);
}

/**
 * Why a copy is left over. A standalone container may still mount the copy, which only its node knows.
 */
export interface Leftover {
  /**
   * `set-aside`, `stale` or `unused`.
   */
  'kind': (string);
  /**
   * Where the copy came from, for display, such as `restore of shop_db`.
   */
  'origin': (string);
  /**
   * When the copy was set aside or replaced.
   */
  'sinceMs'?: (number);
  /**
   * What a user should know before removing the copy, such as the rollback that needs it.
   */
  'warnings': (string)[];
  /**
   * Absent if nothing tells which operation has left the copy.
   */
  'operation'?: (_tallship_v1_LeftoverOperation);
}
