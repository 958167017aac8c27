// @ts-nocheck
// Original file: volumes.proto

import type { VolumeCopyInput as _tallship_v1_VolumeCopyInput, VolumeCopy as _tallship_v1_VolumeCopy } from '../../tallship/v1/VolumeCopy.ts';

export interface VolumeListInput {
  'copies'?: (_tallship_v1_VolumeCopyInput)[];
}

export interface VolumeList {
  'copies': (_tallship_v1_VolumeCopy)[];
}
