// @ts-nocheck
// Original file: telemetry.proto

import type { OutagePathInput as _tallship_v1_OutagePathInput, OutagePath as _tallship_v1_OutagePath } from '../../tallship/v1/OutagePath.ts';
import type { OutageImpactInput as _tallship_v1_OutageImpactInput, OutageImpact as _tallship_v1_OutageImpact } from '../../tallship/v1/OutageImpact.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * Path failures that overlap in time and share a node.
 */
export interface NetworkOutageInput {
  'startMs'?: (number | string | Long);
  /**
   * 0 while it lasts.
   */
  'endMs'?: (number | string | Long);
  /**
   * `down` or `lossy`.
   */
  'state'?: (string);
  'paths'?: (_tallship_v1_OutagePathInput)[];
  'impacts'?: (_tallship_v1_OutageImpactInput)[];
}

/**
 * Path failures that overlap in time and share a node.
 */
export interface NetworkOutage {
  'startMs': (number);
  /**
   * 0 while it lasts.
   */
  'endMs': (number);
  /**
   * `down` or `lossy`.
   */
  'state': (string);
  'paths': (_tallship_v1_OutagePath)[];
  'impacts': (_tallship_v1_OutageImpact)[];
}
