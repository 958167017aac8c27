// @ts-nocheck
// Original file: control.proto

import type { Long } from '@grpc/proto-loader';

export interface LogsRequestInput {
  'serviceIds'?: (string)[];
  'taskIds'?: (string)[];
  'follow'?: (boolean);
  /**
   * Lines per task from the end; all when absent.
   */
  'tail'?: (number);
  'sinceMs'?: (number | string | Long);
  /**
   * 0: no limit.
   */
  'untilMs'?: (number | string | Long);
  /**
   * Resumes an interrupted call: by task ID, the position of the last record received.
   */
  'after'?: ({[key: string]: string});
}

export interface LogsRequest {
  'serviceIds': (string)[];
  'taskIds': (string)[];
  'follow': (boolean);
  /**
   * Lines per task from the end; all when absent.
   */
  'tail'?: (number);
  'sinceMs': (number);
  /**
   * 0: no limit.
   */
  'untilMs': (number);
  /**
   * Resumes an interrupted call: by task ID, the position of the last record received.
   */
  'after': ({[key: string]: string});
}
