// @ts-nocheck
// Original file: ingress.proto

import type { IngressSpecInput as _tallship_v1_IngressSpecInput, IngressSpec as _tallship_v1_IngressSpec } from '../../tallship/v1/IngressSpec.ts';

export interface ConfigureIngressRequestInput {
  'spec'?: (_tallship_v1_IngressSpecInput);
  /**
   * The fields of `spec` to set, by their JSON names. The others keep their values.
   */
  'fields'?: (string)[];
}

export interface ConfigureIngressRequest {
  'spec': (_tallship_v1_IngressSpec);
  /**
   * The fields of `spec` to set, by their JSON names. The others keep their values.
   */
  'fields': (string)[];
}
