// @ts-nocheck
// Original file: control.proto

import type { LogBatchInput as _tallship_v1_LogBatchInput, LogBatch as _tallship_v1_LogBatch } from '../../tallship/v1/LogBatch.ts';

export interface AppendLogsRequestInput {
  'batches'?: (_tallship_v1_LogBatchInput)[];
}

export interface AppendLogsRequest {
  'batches': (_tallship_v1_LogBatch)[];
}
