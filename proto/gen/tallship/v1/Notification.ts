// @ts-nocheck
// Original file: notifications.proto

import type { RootCauseInput as _tallship_v1_RootCauseInput, RootCause as _tallship_v1_RootCause } from '../../tallship/v1/RootCause.ts';
import type { Long } from '@grpc/proto-loader';

export interface NotificationInput {
  /**
   * An ID that is the same in a problem's start and end messages. The problem gets a new ID whenever it starts again.
   */
  'problemId'?: (string);
  /**
   * What the notification reports: `started`, `ended` or `test`.
   */
  'event'?: (string);
  /**
   * The kind of problem, such as `node-down`.
   */
  'kind'?: (string);
  /**
   * The name of the object that has the problem.
   */
  'object'?: (string);
  'title'?: (string);
  'cause'?: (string);
  /**
   * A command that the user can run to learn more.
   */
  'command'?: (string);
  'startedAtMs'?: (number | string | Long);
  'atMs'?: (number | string | Long);
  /**
   * True if the message is about a risk, and not about a problem.
   */
  'isRisk'?: (boolean);
  /**
   * Why waiting is enough, if it is. `command` then only shows the progress.
   */
  'wait'?: (string);
  /**
   * True if the message ends a risk or a problem only because a worse one takes its place.
   */
  'hasWorsened'?: (boolean);
  /**
   * In a start message, the problem under which this one was listed at that time.
   */
  'causedBy'?: (_tallship_v1_RootCauseInput);
  /**
   * True if the message ends a problem only because it continues with another root cause.
   */
  'hasNewCause'?: (boolean);
  /**
   * The severity of the incident's worst part: `critical`, `warning` or `risk`.
   */
  'severity'?: (string);
  /**
   * In a start message, the problem's main consequences at that time, worst first.
   */
  'effects'?: (_tallship_v1_RootCauseInput)[];
}

export interface Notification {
  /**
   * An ID that is the same in a problem's start and end messages. The problem gets a new ID whenever it starts again.
   */
  'problemId': (string);
  /**
   * What the notification reports: `started`, `ended` or `test`.
   */
  'event': (string);
  /**
   * The kind of problem, such as `node-down`.
   */
  'kind': (string);
  /**
   * The name of the object that has the problem.
   */
  'object': (string);
  'title': (string);
  'cause': (string);
  /**
   * A command that the user can run to learn more.
   */
  'command': (string);
  'startedAtMs': (number);
  'atMs': (number);
  /**
   * True if the message is about a risk, and not about a problem.
   */
  'isRisk'?: (boolean);
  /**
   * Why waiting is enough, if it is. `command` then only shows the progress.
   */
  'wait'?: (string);
  /**
   * True if the message ends a risk or a problem only because a worse one takes its place.
   */
  'hasWorsened'?: (boolean);
  /**
   * In a start message, the problem under which this one was listed at that time.
   */
  'causedBy'?: (_tallship_v1_RootCause);
  /**
   * True if the message ends a problem only because it continues with another root cause.
   */
  'hasNewCause'?: (boolean);
  /**
   * The severity of the incident's worst part: `critical`, `warning` or `risk`.
   */
  'severity'?: (string);
  /**
   * In a start message, the problem's main consequences at that time, worst first.
   */
  'effects': (_tallship_v1_RootCause)[];
}
