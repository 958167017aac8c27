// @ts-nocheck
// Original file: replication.proto

import type { Long } from '@grpc/proto-loader';

/**
 * An ordinary volume with diverged data.
 */
export interface KeptVolumeInput {
  'name'?: (string);
  'hostname'?: (string);
  'atMs'?: (number | string | Long);
  /**
   * Set if a failover left the data behind; see Failover.snapshot_at_ms.
   */
  'snapshotAtMs'?: (number | string | Long);
}

/**
 * An ordinary volume with diverged data.
 */
export interface KeptVolume {
  'name': (string);
  'hostname': (string);
  'atMs': (number);
  /**
   * Set if a failover left the data behind; see Failover.snapshot_at_ms.
   */
  'snapshotAtMs'?: (number);
}
