// @ts-nocheck
// Original file: operations.proto

import type { OperationInput as _tallship_v1_OperationInput, Operation as _tallship_v1_Operation } from '../../tallship/v1/Operation.ts';

export interface OperationListInput {
  'operations'?: (_tallship_v1_OperationInput)[];
}

export interface OperationList {
  'operations': (_tallship_v1_Operation)[];
}
