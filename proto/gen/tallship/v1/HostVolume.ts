// @ts-nocheck
// Original file: rehearsal.proto


export interface HostVolumeInput {
  'name'?: (string);
  'options'?: ({[key: string]: string});
}

export interface HostVolume {
  'name': (string);
  'options': ({[key: string]: string});
}
