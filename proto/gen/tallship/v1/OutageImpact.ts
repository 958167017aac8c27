// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Traffic that failed on the paths of an outage.
 */
export interface OutageImpactInput {
  /**
   * Service names; otherwise the name of a container or node, or `external`.
   */
  'source'?: (string);
  'destination'?: (string);
  'unanswered'?: (number | string | Long);
  'stalled'?: (number | string | Long);
  /**
   * By a virtual IP whose tasks were on the unreachable node.
   */
  'refused'?: (number | string | Long);
}

/**
 * Traffic that failed on the paths of an outage.
 */
export interface OutageImpact {
  /**
   * Service names; otherwise the name of a container or node, or `external`.
   */
  'source': (string);
  'destination': (string);
  'unanswered': (number);
  'stalled': (number);
  /**
   * By a virtual IP whose tasks were on the unreachable node.
   */
  'refused': (number);
}
