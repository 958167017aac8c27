// @ts-nocheck
// Original file: objects.proto

import type { DataSpecInput as _tallship_v1_DataSpecInput, DataSpec as _tallship_v1_DataSpec } from '../../tallship/v1/DataSpec.ts';
import type { Long } from '@grpc/proto-loader';

export interface ConfigInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  'spec'?: (_tallship_v1_DataSpecInput);
}

export interface Config {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  'spec': (_tallship_v1_DataSpec);
}
