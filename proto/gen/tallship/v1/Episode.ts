// @ts-nocheck
// Original file: notifications.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The course of a problem's own fault, by which any leader tells a relapse from a new fault.
 */
export interface EpisodeInput {
  /**
   * Identifies the root cause.
   */
  'cause'?: (string);
  /**
   * How severe the fault has been at worst, without its consequences.
   */
  'worstLevel'?: (number);
  /**
   * How severe the fault is now. Zero if nothing of it remains.
   */
  'level'?: (number);
  /**
   * Since when `level` has been below `worst_level`.
   */
  'stoppedAtMs'?: (number | string | Long);
}

/**
 * The course of a problem's own fault, by which any leader tells a relapse from a new fault.
 */
export interface Episode {
  /**
   * Identifies the root cause.
   */
  'cause': (string);
  /**
   * How severe the fault has been at worst, without its consequences.
   */
  'worstLevel': (number);
  /**
   * How severe the fault is now. Zero if nothing of it remains.
   */
  'level': (number);
  /**
   * Since when `level` has been below `worst_level`.
   */
  'stoppedAtMs'?: (number);
}
