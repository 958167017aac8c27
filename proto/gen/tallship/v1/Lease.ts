// @ts-nocheck
// Original file: dispatcher.proto

import type { LeaseStandbysInput as _tallship_v1_LeaseStandbysInput, LeaseStandbys as _tallship_v1_LeaseStandbys } from '../../tallship/v1/LeaseStandbys.ts';

export interface LeaseInput {
  /**
   * The length of the lease, counted from when the request was sent. 0 means that the lease is refused.
   */
  'durationMs'?: (number);
  'refusal'?: (string);
  /**
   * Replaces the standby nodes of earlier responses, also in a refusal. Without it, only the leader renews the lease.
   */
  'standbys'?: (_tallship_v1_LeaseStandbysInput);
}

export interface Lease {
  /**
   * The length of the lease, counted from when the request was sent. 0 means that the lease is refused.
   */
  'durationMs': (number);
  'refusal': (string);
  /**
   * Replaces the standby nodes of earlier responses, also in a refusal. Without it, only the leader renews the lease.
   */
  'standbys'?: (_tallship_v1_LeaseStandbys);
}
