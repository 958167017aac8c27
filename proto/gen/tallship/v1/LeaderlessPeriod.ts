// @ts-nocheck
// Original file: quorum.proto

import type { Long } from '@grpc/proto-loader';

export interface LeaderlessPeriodInput {
  /**
   * How long ago the period began. It is absent if the manager does not know. It is a duration, because the hosts' clocks may differ.
   */
  'ageMs'?: (number | string | Long);
  /**
   * True if the manager's process started during the period, and so has not seen all of it.
   */
  'hasRestarted'?: (boolean);
  /**
   * The managers that did not answer at some time during the period, while too few answered for a quorum.
   */
  'silentNodeIds'?: (string)[];
}

export interface LeaderlessPeriod {
  /**
   * How long ago the period began. It is absent if the manager does not know. It is a duration, because the hosts' clocks may differ.
   */
  'ageMs'?: (number);
  /**
   * True if the manager's process started during the period, and so has not seen all of it.
   */
  'hasRestarted': (boolean);
  /**
   * The managers that did not answer at some time during the period, while too few answered for a quorum.
   */
  'silentNodeIds': (string)[];
}
