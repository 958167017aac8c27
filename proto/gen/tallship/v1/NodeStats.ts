// @ts-nocheck
// Original file: telemetry.proto

import type { BindPathsInput as _tallship_v1_BindPathsInput, BindPaths as _tallship_v1_BindPaths } from '../../tallship/v1/BindPaths.ts';
import type { BindDisksInput as _tallship_v1_BindDisksInput, BindDisks as _tallship_v1_BindDisks } from '../../tallship/v1/BindDisks.ts';
import type { Long } from '@grpc/proto-loader';

export interface NodeStatsInput {
  /**
   * Average number of busy CPUs during the interval.
   */
  'cpuCores'?: (number | string);
  'cpuCount'?: (number);
  /**
   * The memory in use, which is the total minus the available memory.
   */
  'memoryBytes'?: (number | string | Long);
  'memoryTotalBytes'?: (number | string | Long);
  /**
   * The used and total size of the fullest file system that tasks write to. As in `df`, blocks reserved for root are left out of the total.
   */
  'diskBytes'?: (number | string | Long);
  'diskTotalBytes'?: (number | string | Long);
  /**
   * The used and total size of the pool of replicated volumes. The total includes what the pool's file can still grow by. Both are absent
   * if the node has no pool, or if the pool is a directory on the file system of the other volumes.
   */
  'poolBytes'?: (number | string | Long);
  'poolTotalBytes'?: (number | string | Long);
  /**
   * When the node's certificate is due for renewal, and when it expires.
   */
  'certificateRenewAtMs'?: (number | string | Long);
  'certificateExpiresAtMs'?: (number | string | Long);
  /**
   * How much of `disk_bytes` the command `system prune --all` would free at least. It is absent while the disk has plenty of room, if that
   * prune would delete something that cannot be replaced, and if the node would still be under disk pressure afterwards.
   */
  'prunableBytes'?: (number | string | Long);
  /**
   * The fullest of the other local file systems that tasks write to through bind mounts: a bind-mounted path on it, and its used
   * and total size. All three are absent if there is no such file system.
   */
  'bindPath'?: (string);
  'bindBytes'?: (number | string | Long);
  'bindTotalBytes'?: (number | string | Long);
  /**
   * The other paths on the file system of `bind_path` that tasks write to. It is absent if there are none.
   */
  'otherBinds'?: (_tallship_v1_BindPathsInput);
  /**
   * A directory of the agent whose file system is short of inodes, and how many are free there. Both are absent if there is none.
   */
  'inodesPath'?: (string);
  'inodesFree'?: (number | string | Long);
  /**
   * All file systems of which `bind_path` names the fullest. It is absent if there are none.
   */
  'bindDisks'?: (_tallship_v1_BindDisksInput);
  /**
   * How much of `disk_bytes` the node frees by itself when it needs room, by deleting checkpoints.
   */
  'checkpointBytes'?: (number | string | Long);
}

export interface NodeStats {
  /**
   * Average number of busy CPUs during the interval.
   */
  'cpuCores': (number);
  'cpuCount': (number);
  /**
   * The memory in use, which is the total minus the available memory.
   */
  'memoryBytes': (number);
  'memoryTotalBytes': (number);
  /**
   * The used and total size of the fullest file system that tasks write to. As in `df`, blocks reserved for root are left out of the total.
   */
  'diskBytes'?: (number);
  'diskTotalBytes'?: (number);
  /**
   * The used and total size of the pool of replicated volumes. The total includes what the pool's file can still grow by. Both are absent
   * if the node has no pool, or if the pool is a directory on the file system of the other volumes.
   */
  'poolBytes'?: (number);
  'poolTotalBytes'?: (number);
  /**
   * When the node's certificate is due for renewal, and when it expires.
   */
  'certificateRenewAtMs'?: (number);
  'certificateExpiresAtMs'?: (number);
  /**
   * How much of `disk_bytes` the command `system prune --all` would free at least. It is absent while the disk has plenty of room, if that
   * prune would delete something that cannot be replaced, and if the node would still be under disk pressure afterwards.
   */
  'prunableBytes'?: (number);
  /**
   * The fullest of the other local file systems that tasks write to through bind mounts: a bind-mounted path on it, and its used
   * and total size. All three are absent if there is no such file system.
   */
  'bindPath'?: (string);
  'bindBytes'?: (number);
  'bindTotalBytes'?: (number);
  /**
   * The other paths on the file system of `bind_path` that tasks write to. It is absent if there are none.
   */
  'otherBinds'?: (_tallship_v1_BindPaths);
  /**
   * A directory of the agent whose file system is short of inodes, and how many are free there. Both are absent if there is none.
   */
  'inodesPath'?: (string);
  'inodesFree'?: (number);
  /**
   * All file systems of which `bind_path` names the fullest. It is absent if there are none.
   */
  'bindDisks'?: (_tallship_v1_BindDisks);
  /**
   * How much of `disk_bytes` the node frees by itself when it needs room, by deleting checkpoints.
   */
  'checkpointBytes'?: (number);
}
