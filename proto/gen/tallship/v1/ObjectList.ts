// @ts-nocheck
// Original file: control.proto

import type { ObjectInput as _tallship_v1_ObjectInput, Object as _tallship_v1_Object } from '../../tallship/v1/Object.ts';

export interface ObjectListInput {
  'objects'?: (_tallship_v1_ObjectInput)[];
  /**
   * Absent on the last page. Valid once, for a minute, under the same leader; otherwise the call fails with `unavailable`.
   */
  'nextPageToken'?: (string);
  /**
   * Of `Change`: what it means for the data of the services, in the words of the deploy plan.
   */
  'warnings'?: (string)[];
}

export interface ObjectList {
  'objects': (_tallship_v1_Object)[];
  /**
   * Absent on the last page. Valid once, for a minute, under the same leader; otherwise the call fails with `unavailable`.
   */
  'nextPageToken'?: (string);
  /**
   * Of `Change`: what it means for the data of the services, in the words of the deploy plan.
   */
  'warnings': (string)[];
}
