// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingGrantInput as _tallship_v1_FloatingGrantInput, FloatingGrant as _tallship_v1_FloatingGrant } from '../../tallship/v1/FloatingGrant.ts';

export interface FloatingGrantsInput {
  /**
   * One for every floating IP. If there is none, the agent stops asking.
   */
  'grants'?: (_tallship_v1_FloatingGrantInput)[];
  'periodMs'?: (number);
  /**
   * For a stopping agent: every lease is prepared for its absence.
   */
  'mayStop'?: (boolean);
}

export interface FloatingGrants {
  /**
   * One for every floating IP. If there is none, the agent stops asking.
   */
  'grants': (_tallship_v1_FloatingGrant)[];
  'periodMs': (number);
  /**
   * For a stopping agent: every lease is prepared for its absence.
   */
  'mayStop': (boolean);
}
