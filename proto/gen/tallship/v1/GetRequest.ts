// @ts-nocheck
// Original file: control.proto

import type { KindInput as _tallship_v1_KindInput, Kind as _tallship_v1_Kind } from '../../tallship/v1/Kind.ts';

export interface GetRequestInput {
  'kind'?: (_tallship_v1_KindInput);
  /**
   * ID, unique ID prefix or name.
   */
  'reference'?: (string);
}

export interface GetRequest {
  'kind': (_tallship_v1_Kind);
  /**
   * ID, unique ID prefix or name.
   */
  'reference': (string);
}
