// @ts-nocheck
// Original file: telemetry.proto

export const UsageSubject = {
  USAGE_OF_SERVICES: 'USAGE_OF_SERVICES',
  USAGE_OF_TASKS: 'USAGE_OF_TASKS',
  USAGE_OF_NODES: 'USAGE_OF_NODES',
} as const;

export type UsageSubjectInput =
  | 'USAGE_OF_SERVICES'
  | 0
  | 'USAGE_OF_TASKS'
  | 1
  | 'USAGE_OF_NODES'
  | 2

export type UsageSubject = typeof UsageSubject[keyof typeof UsageSubject]
