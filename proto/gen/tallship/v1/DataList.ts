// @ts-nocheck
// Original file: protection.proto

import type { DataStatusInput as _tallship_v1_DataStatusInput, DataStatus as _tallship_v1_DataStatus } from '../../tallship/v1/DataStatus.ts';

export interface DataListInput {
  'data'?: (_tallship_v1_DataStatusInput)[];
}

export interface DataList {
  'data': (_tallship_v1_DataStatus)[];
}
