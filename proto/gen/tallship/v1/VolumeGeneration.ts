// @ts-nocheck
// Original file: node-steps.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A node remembers the highest generation that it has seen of each volume, and refuses a step with a lower one.
 */
export interface VolumeGenerationInput {
  'name'?: (string);
  'generation'?: (number | string | Long);
}

/**
 * A node remembers the highest generation that it has seen of each volume, and refuses a step with a lower one.
 */
export interface VolumeGeneration {
  'name': (string);
  'generation': (number);
}
