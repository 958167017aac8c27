// @ts-nocheck
// Original file: telemetry.proto

import type { BindDiskInput as _tallship_v1_BindDiskInput, BindDisk as _tallship_v1_BindDisk } from '../../tallship/v1/BindDisk.ts';

export interface BindDisksInput {
  /**
   * The fullest comes first.
   */
  'disks'?: (_tallship_v1_BindDiskInput)[];
}

export interface BindDisks {
  /**
   * The fullest comes first.
   */
  'disks': (_tallship_v1_BindDisk)[];
}
