// @ts-nocheck
// Original file: volume-settings.proto


export interface UpdatedVolumeInput {
  'warnings'?: (string)[];
}

export interface UpdatedVolume {
  'warnings': (string)[];
}
