// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

export interface CrowdedTableInput {
  /**
   * The table's name, such as `conntrack`.
   */
  'name'?: (string);
  'entries'?: (number | string | Long);
  'limit'?: (number | string | Long);
  /**
   * The sysctl that sets `limit`.
   */
  'sysctl'?: (string);
  /**
   * True if the table has no room left, or has refused entries since the previous check.
   */
  'isFull'?: (boolean);
}

export interface CrowdedTable {
  /**
   * The table's name, such as `conntrack`.
   */
  'name': (string);
  'entries': (number);
  'limit': (number);
  /**
   * The sysctl that sets `limit`.
   */
  'sysctl': (string);
  /**
   * True if the table has no room left, or has refused entries since the previous check.
   */
  'isFull': (boolean);
}
