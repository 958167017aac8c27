// @ts-nocheck
// Original file: checkpoints.proto

import type { ImageUseInput as _tallship_v1_ImageUseInput, ImageUse as _tallship_v1_ImageUse } from '../../tallship/v1/ImageUse.ts';

/**
 * Says for each volume or directory of a revision since which revision no other image may have changed it.
 */
export interface LineageInput {
  /**
   * The last revision with a new image that may have reached any of the stack's data.
   */
  'firstRevision'?: (number);
  /**
   * The images that services have got since then, oldest first.
   */
  'uses'?: (_tallship_v1_ImageUseInput)[];
}

/**
 * Says for each volume or directory of a revision since which revision no other image may have changed it.
 */
export interface Lineage {
  /**
   * The last revision with a new image that may have reached any of the stack's data.
   */
  'firstRevision': (number);
  /**
   * The images that services have got since then, oldest first.
   */
  'uses': (_tallship_v1_ImageUse)[];
}
