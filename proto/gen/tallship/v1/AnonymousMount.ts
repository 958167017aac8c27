// @ts-nocheck
// Original file: volumes.proto


export interface AnonymousMountInput {
  /**
   * By name, like a claim.
   */
  'service'?: (string);
  'slot'?: (number);
  'target'?: (string);
}

export interface AnonymousMount {
  /**
   * By name, like a claim.
   */
  'service': (string);
  'slot': (number);
  'target': (string);
}
