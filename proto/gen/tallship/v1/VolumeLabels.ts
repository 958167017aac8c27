// @ts-nocheck
// Original file: volume-settings.proto


export interface VolumeLabelsInput {
  'byKey'?: ({[key: string]: string});
}

export interface VolumeLabels {
  'byKey': ({[key: string]: string});
}
