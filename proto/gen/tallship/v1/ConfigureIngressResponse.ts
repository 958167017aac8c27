// @ts-nocheck
// Original file: ingress.proto


export interface ConfigureIngressResponseInput {
  'warnings'?: (string)[];
}

export interface ConfigureIngressResponse {
  'warnings': (string)[];
}
