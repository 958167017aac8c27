// @ts-nocheck
// Original file: control.proto

import type { Long } from '@grpc/proto-loader';

export interface LogRecordInput {
  'nodeId'?: (string);
  'serviceId'?: (string);
  'taskId'?: (string);
  'atMs'?: (number | string | Long);
  /**
   * 1: standard output, 2: standard error.
   */
  'stream'?: (number);
  /**
   * One line, without the newline.
   */
  'line'?: (Buffer | Uint8Array | string);
  /**
   * Increases within a task, compared as text, and is the same on every manager. Empty from agents that predate it.
   */
  'position'?: (string);
  /**
   * Lines are missing here. `line` is Tallship's explanation, not the task's output.
   */
  'gap'?: (boolean);
  /**
   * The task's slot, to name it after its removal.
   */
  'slot'?: (number);
}

export interface LogRecord {
  'nodeId': (string);
  'serviceId': (string);
  'taskId': (string);
  'atMs': (number);
  /**
   * 1: standard output, 2: standard error.
   */
  'stream': (number);
  /**
   * One line, without the newline.
   */
  'line': (Buffer);
  /**
   * Increases within a task, compared as text, and is the same on every manager. Empty from agents that predate it.
   */
  'position': (string);
  /**
   * Lines are missing here. `line` is Tallship's explanation, not the task's output.
   */
  'gap': (boolean);
  /**
   * The task's slot, to name it after its removal.
   */
  'slot'?: (number);
}
