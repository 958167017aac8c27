// @ts-nocheck
// Original file: retention.proto

import type { PrunableVolumeInput as _tallship_v1_PrunableVolumeInput, PrunableVolume as _tallship_v1_PrunableVolume } from '../../tallship/v1/PrunableVolume.ts';

export interface RetainedVolumesRequestInput {
  'volumes'?: (_tallship_v1_PrunableVolumeInput)[];
}

export interface RetainedVolumesRequest {
  'volumes': (_tallship_v1_PrunableVolume)[];
}
