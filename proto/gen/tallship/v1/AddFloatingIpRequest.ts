// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingIpSpecInput as _tallship_v1_FloatingIpSpecInput, FloatingIpSpec as _tallship_v1_FloatingIpSpec } from '../../tallship/v1/FloatingIpSpec.ts';

export interface AddFloatingIpRequestInput {
  'address'?: (string);
  'spec'?: (_tallship_v1_FloatingIpSpecInput);
}

export interface AddFloatingIpRequest {
  'address': (string);
  'spec': (_tallship_v1_FloatingIpSpec);
}
