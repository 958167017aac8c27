// @ts-nocheck
// Original file: volumes.proto


export interface AnonymousVolumesInput {
  'namesByTarget'?: ({[key: string]: string});
}

export interface AnonymousVolumes {
  'namesByTarget': ({[key: string]: string});
}
