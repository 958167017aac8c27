// @ts-nocheck
// Original file: node-steps.proto

import type { Long } from '@grpc/proto-loader';

export interface DumpCommandInput {
  'taskId'?: (string);
  'command'?: (string)[];
  'timeoutMs'?: (number | string | Long);
}

export interface DumpCommand {
  'taskId': (string);
  'command': (string)[];
  'timeoutMs': (number);
}
