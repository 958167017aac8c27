// @ts-nocheck
// Original file: control.proto

import type { KindInput as _tallship_v1_KindInput, Kind as _tallship_v1_Kind } from '../../tallship/v1/Kind.ts';

export interface RemovedObjectInput {
  'kind'?: (_tallship_v1_KindInput);
  'id'?: (string);
}

export interface RemovedObject {
  'kind': (_tallship_v1_Kind);
  'id': (string);
}
