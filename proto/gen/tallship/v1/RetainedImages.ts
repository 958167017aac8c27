// @ts-nocheck
// Original file: dispatcher.proto


export interface RetainedImagesInput {
  'references'?: (string)[];
}

export interface RetainedImages {
  'references': (string)[];
}
