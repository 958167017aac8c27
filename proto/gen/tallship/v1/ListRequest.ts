// @ts-nocheck
// Original file: control.proto

import type { KindInput as _tallship_v1_KindInput, Kind as _tallship_v1_Kind } from '../../tallship/v1/Kind.ts';

/**
 * An empty field matches everything; the values of one field are alternatives.
 */
export interface ListRequestInput {
  'kind'?: (_tallship_v1_KindInput);
  'ids'?: (string)[];
  'names'?: (string)[];
  /**
   * `key` or `key=value`; all of them must match.
   */
  'labels'?: (string)[];
  'serviceIds'?: (string)[];
  'nodeIds'?: (string)[];
}

/**
 * An empty field matches everything; the values of one field are alternatives.
 */
export interface ListRequest {
  'kind': (_tallship_v1_Kind);
  'ids': (string)[];
  'names': (string)[];
  /**
   * `key` or `key=value`; all of them must match.
   */
  'labels': (string)[];
  'serviceIds': (string)[];
  'nodeIds': (string)[];
}
