// @ts-nocheck
// Original file: telemetry.proto


export interface BindPathsInput {
  'paths'?: (string)[];
}

export interface BindPaths {
  'paths': (string)[];
}
