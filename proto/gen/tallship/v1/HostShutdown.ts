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
   * True if the host has been down for longer than a reboot takes, so the cluster has stopped waiting for its data.
   */
  'isOverdue'?: (boolean);
  /**
   * True if the host has announced nothing, and is only taken to be booting because the whole cluster has been down.
   */
  'isPresumed'?: (boolean);
}

export interface HostShutdown {
  'startedAtMs': (number);
  /**
   * When the node's last task had stopped. A volume snapshot from then on has every write of the tasks.
   */
  'stoppedAtMs'?: (number);
  /**
   * True if the host has been down for longer than a reboot takes, so the cluster has stopped waiting for its data.
   */
  'isOverdue'?: (boolean);
  /**
   * True if the host has announced nothing, and is only taken to be booting because the whole cluster has been down.
   */
  'isPresumed'?: (boolean);
}
