// @ts-nocheck
// Original file: retention.proto

import type { PrunableVolumeInput as _tallship_v1_PrunableVolumeInput, PrunableVolume as _tallship_v1_PrunableVolume } from '../../tallship/v1/PrunableVolume.ts';
import type { SeenHistoryInput as _tallship_v1_SeenHistoryInput, SeenHistory as _tallship_v1_SeenHistory } from '../../tallship/v1/SeenHistory.ts';

export interface RetainedVolumesRequestInput {
  'volumes'?: (_tallship_v1_PrunableVolumeInput)[];
  'seen'?: (_tallship_v1_SeenHistoryInput);
}

export interface RetainedVolumesRequest {
  'volumes': (_tallship_v1_PrunableVolume)[];
  'seen'?: (_tallship_v1_SeenHistory);
}
