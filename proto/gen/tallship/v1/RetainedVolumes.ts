// @ts-nocheck
// Original file: retention.proto

import type { RetainedVolumeInput as _tallship_v1_RetainedVolumeInput, RetainedVolume as _tallship_v1_RetainedVolume } from '../../tallship/v1/RetainedVolume.ts';

export interface RetainedVolumesInput {
  'volumes'?: (_tallship_v1_RetainedVolumeInput)[];
}

export interface RetainedVolumes {
  'volumes': (_tallship_v1_RetainedVolume)[];
}
