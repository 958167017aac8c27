// @ts-nocheck
// Original file: notifications.proto

import type { Long } from '@grpc/proto-loader';

export interface NotificationInput {
  /**
   * The same in a problem's two messages, and new whenever it starts again.
   */
  'problemId'?: (string);
  /**
   * `started`, `ended` or `test`.
   */
  'event'?: (string);
  /**
   * Such as `node-down`.
   */
  'kind'?: (string);
  /**
   * The name of what has the problem.
   */
  'object'?: (string);
  'title'?: (string);
  'cause'?: (string);
  /**
   * What to run to learn more.
   */
  'command'?: (string);
  'startedAtMs'?: (number | string | Long);
  'atMs'?: (number | string | Long);
}

export interface Notification {
  /**
   * The same in a problem's two messages, and new whenever it starts again.
   */
  'problemId': (string);
  /**
   * `started`, `ended` or `test`.
   */
  'event': (string);
  /**
   * Such as `node-down`.
   */
  'kind': (string);
  /**
   * The name of what has the problem.
   */
  'object': (string);
  'title': (string);
  'cause': (string);
  /**
   * What to run to learn more.
   */
  'command': (string);
  'startedAtMs': (number);
  'atMs': (number);
}
