// @ts-nocheck
// Original file: volume-settings.proto


export interface UpdateVolumeRequestInput {
  'name'?: (string);
  'addLabels'?: ({[key: string]: string});
  'removeLabels'?: (string)[];
}

export interface UpdateVolumeRequest {
  'name': (string);
  'addLabels': ({[key: string]: string});
  'removeLabels': (string)[];
}
