// @ts-nocheck
// Original file: retention.proto

import type { RemoteVolumeInput as _tallship_v1_RemoteVolumeInput, RemoteVolume as _tallship_v1_RemoteVolume } from '../../tallship/v1/RemoteVolume.ts';

export interface RemoteVolumesInput {
  'volumes'?: (_tallship_v1_RemoteVolumeInput)[];
}

export interface RemoteVolumes {
  'volumes': (_tallship_v1_RemoteVolume)[];
}
