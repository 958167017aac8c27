// @ts-nocheck
// Original file: stacks.proto


export interface RestoreStackRevisionResponseInput {
  'warnings'?: (string)[];
}

export interface RestoreStackRevisionResponse {
  'warnings': (string)[];
}
