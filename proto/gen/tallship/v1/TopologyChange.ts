// @ts-nocheck
// Original file: telemetry.proto

import type { ObjectInput as _tallship_v1_ObjectInput, Object as _tallship_v1_Object } from '../../tallship/v1/Object.ts';

/**
 * The stored form of topology history.
 */
export interface TopologyChangeInput {
  'objects'?: (_tallship_v1_ObjectInput)[];
  'removedIds'?: (string)[];
}

/**
 * The stored form of topology history.
 */
export interface TopologyChange {
  'objects': (_tallship_v1_Object)[];
  'removedIds': (string)[];
}
