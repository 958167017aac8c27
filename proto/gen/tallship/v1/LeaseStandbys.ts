// @ts-nocheck
// Original file: dispatcher.proto

import type { LeaseStandbyInput as _tallship_v1_LeaseStandbyInput, LeaseStandby as _tallship_v1_LeaseStandby } from '../../tallship/v1/LeaseStandby.ts';

/**
 * The nodes that may renew a lease in the leader's place, for as long as it has not expired. A renewal needs all of them.
 */
export interface LeaseStandbysInput {
  /**
   * See StandbySet.sequence.
   */
  'sequence'?: (number);
  /**
   * The length of such a renewal, counted from when its requests were sent.
   */
  'durationMs'?: (number);
  'nodes'?: (_tallship_v1_LeaseStandbyInput)[];
}

/**
 * The nodes that may renew a lease in the leader's place, for as long as it has not expired. A renewal needs all of them.
 */
export interface LeaseStandbys {
  /**
   * See StandbySet.sequence.
   */
  'sequence': (number);
  /**
   * The length of such a renewal, counted from when its requests were sent.
   */
  'durationMs': (number);
  'nodes': (_tallship_v1_LeaseStandby)[];
}
