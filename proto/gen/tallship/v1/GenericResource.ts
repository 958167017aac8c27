// @ts-nocheck
// Original file: specs.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A user-defined resource: `count` interchangeable units, or one unit with a `name`, such as a GPU's UUID. Services reserve by count.
 */
export interface GenericResourceInput {
  'kind'?: (string);
  'count'?: (number | string | Long);
  'name'?: (string);
}

/**
 * A user-defined resource: `count` interchangeable units, or one unit with a `name`, such as a GPU's UUID. Services reserve by count.
 */
export interface GenericResource {
  'kind': (string);
  'count': (number);
  'name': (string);
}
