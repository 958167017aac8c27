// @ts-nocheck
// Original file: floating-ip.proto

import type { FloatingIpStatusInput as _tallship_v1_FloatingIpStatusInput, FloatingIpStatus as _tallship_v1_FloatingIpStatus } from '../../tallship/v1/FloatingIpStatus.ts';

export interface FloatingIpListInput {
  'addresses'?: (_tallship_v1_FloatingIpStatusInput)[];
}

export interface FloatingIpList {
  'addresses': (_tallship_v1_FloatingIpStatus)[];
}
