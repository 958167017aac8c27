// @ts-nocheck
// Original file: objects.proto

import type { Long } from '@grpc/proto-loader';

export interface HostShutdownInput {
  'startedAtMs'?: (number | string | Long);
  /**
   * When the node's last task had stopped. A volume snapshot from then on has every write of the tasks.
   */
  'stoppedAtMs'?: (number | string | Long);
  /**
   * The host has been down for longer than a reboot takes, and the cluster no longer waits for its data.
   */
  'isOverdue'?: (boolean);
}

export interface HostShutdown {
  'startedAtMs': (number);
  /**
   * When the node's last task had stopped. A volume snapshot from then on has every write of the tasks.
   */
  'stoppedAtMs'?: (number);
  /**
   * The host has been down for longer than a reboot takes, and the cluster no longer waits for its data.
   */
  'isOverdue'?: (boolean);
}
