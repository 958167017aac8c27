// @ts-nocheck
// Original file: volumes.proto

import type { StorageStateInput as _tallship_v1_StorageStateInput, StorageState as _tallship_v1_StorageState } from '../../tallship/v1/StorageState.ts';

export interface StorageEntryInput {
  'source'?: (string);
  'state'?: (_tallship_v1_StorageStateInput);
}

export interface StorageEntry {
  'source': (string);
  'state': (_tallship_v1_StorageState);
}
