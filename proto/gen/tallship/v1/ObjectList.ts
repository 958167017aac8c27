// @ts-nocheck
// Original file: control.proto

import type { ObjectInput as _tallship_v1_ObjectInput, Object as _tallship_v1_Object } from '../../tallship/v1/Object.ts';

export interface ObjectListInput {
  'objects'?: (_tallship_v1_ObjectInput)[];
}

export interface ObjectList {
  'objects': (_tallship_v1_Object)[];
}
