// @ts-nocheck
// Original file: node-steps.proto

import type { Long } from '@grpc/proto-loader';

export interface DataSizeInput {
  'bytes'?: (number | string | Long);
  'inodes'?: (number | string | Long);
}

export interface DataSize {
  'bytes': (number);
  'inodes': (number);
}
