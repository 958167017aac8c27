// @ts-nocheck
// Original file: checkpoints.proto

import type { DataUseInput as _tallship_v1_DataUseInput, DataUse as _tallship_v1_DataUse } from '../../tallship/v1/DataUse.ts';

/**
 * Says for each volume or directory of a revision since which revision no other image may have changed it.
 */
export interface LineageInput {
  /**
   * Applies to the data that no entry of `uses` names.
   */
  'firstRevision'?: (number);
  'uses'?: (_tallship_v1_DataUseInput)[];
}

/**
 * Says for each volume or directory of a revision since which revision no other image may have changed it.
 */
export interface Lineage {
  /**
   * Applies to the data that no entry of `uses` names.
   */
  'firstRevision': (number);
  'uses': (_tallship_v1_DataUse)[];
}
