// @ts-nocheck
// Original file: ca.proto

import type { KeyAndCertificateInput as _tallship_v1_KeyAndCertificateInput, KeyAndCertificate as _tallship_v1_KeyAndCertificate } from '../../tallship/v1/KeyAndCertificate.ts';
import type { Long } from '@grpc/proto-loader';

export interface RootRotationInput {
  /**
   * The `ClusterSpec.force_rotate` that requested it.
   */
  'request'?: (number | string | Long);
  'next'?: (_tallship_v1_KeyAndCertificateInput);
  /**
   * The bundles that are still to be published, in order.
   */
  'remaining'?: (string)[];
}

export interface RootRotation {
  /**
   * The `ClusterSpec.force_rotate` that requested it.
   */
  'request': (number);
  'next': (_tallship_v1_KeyAndCertificate);
  /**
   * The bundles that are still to be published, in order.
   */
  'remaining': (string)[];
}
