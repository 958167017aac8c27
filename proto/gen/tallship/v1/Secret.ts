// @ts-nocheck
// Original file: objects.proto

import type { DataSpecInput as _tallship_v1_DataSpecInput, DataSpec as _tallship_v1_DataSpec } from '../../tallship/v1/DataSpec.ts';
import type { Long } from '@grpc/proto-loader';

export interface SecretInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * The API never gives `spec.data` back.
   */
  'spec'?: (_tallship_v1_DataSpecInput);
}

export interface Secret {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * The API never gives `spec.data` back.
   */
  'spec': (_tallship_v1_DataSpec);
}
