// @ts-nocheck
// Original file: specs.proto

import type { Long } from '@grpc/proto-loader';

export interface DeviceRateInput {
  'path'?: (string);
  'rate'?: (number | string | Long);
}

export interface DeviceRate {
  'path': (string);
  'rate': (number);
}
