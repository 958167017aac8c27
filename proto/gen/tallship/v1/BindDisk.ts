// @ts-nocheck
// Original file: telemetry.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A local file system that tasks write to through bind mounts.
 */
export interface BindDiskInput {
  /**
   * The bind-mounted paths on it, in alphabetical order.
   */
  'paths'?: (string)[];
  'usedBytes'?: (number | string | Long);
  'totalBytes'?: (number | string | Long);
  /**
   * It is absent unless the file system is short of inodes.
   */
  'freeInodes'?: (number | string | Long);
}

/**
 * A local file system that tasks write to through bind mounts.
 */
export interface BindDisk {
  /**
   * The bind-mounted paths on it, in alphabetical order.
   */
  'paths': (string)[];
  'usedBytes': (number);
  'totalBytes': (number);
  /**
   * It is absent unless the file system is short of inodes.
   */
  'freeInodes'?: (number);
}
