// @ts-nocheck
// Original file: control.proto

import type { LogRecordInput as _tallship_v1_LogRecordInput, LogRecord as _tallship_v1_LogRecord } from '../../tallship/v1/LogRecord.ts';
import type { LogCursorInput as _tallship_v1_LogCursorInput, LogCursor as _tallship_v1_LogCursor } from '../../tallship/v1/LogCursor.ts';

/**
 * Consecutive lines of one task. Agents that predate LogStore set only `records`, and publish on `ts.log.<node>.<service>.<task>`.
 */
export interface LogBatchInput {
  'records'?: (_tallship_v1_LogRecordInput)[];
  'start'?: (_tallship_v1_LogCursorInput);
  'end'?: (_tallship_v1_LogCursorInput);
  'serviceId'?: (string);
  'taskId'?: (string);
  'slot'?: (number);
}

/**
 * Consecutive lines of one task. Agents that predate LogStore set only `records`, and publish on `ts.log.<node>.<service>.<task>`.
 */
export interface LogBatch {
  'records': (_tallship_v1_LogRecord)[];
  'start': (_tallship_v1_LogCursor);
  'end': (_tallship_v1_LogCursor);
  'serviceId': (string);
  'taskId': (string);
  'slot'?: (number);
}
