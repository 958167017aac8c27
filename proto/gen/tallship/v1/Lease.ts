// @ts-nocheck
// Original file: dispatcher.proto


export interface LeaseInput {
  /**
   * Counted from when the request was sent; 0: refused.
   */
  'durationMs'?: (number);
  'refusal'?: (string);
}

export interface Lease {
  /**
   * Counted from when the request was sent; 0: refused.
   */
  'durationMs': (number);
  'refusal': (string);
}
