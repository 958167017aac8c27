// @ts-nocheck
// Original file: specs.proto

export const OutagePolicy = {
  OUTAGE_REPLACE: 'OUTAGE_REPLACE',
  OUTAGE_WAIT: 'OUTAGE_WAIT',
  OUTAGE_FENCE: 'OUTAGE_FENCE',
} as const;

export type OutagePolicyInput =
  | 'OUTAGE_REPLACE'
  | 0
  | 'OUTAGE_WAIT'
  | 1
  | 'OUTAGE_FENCE'
  | 2

export type OutagePolicy = typeof OutagePolicy[keyof typeof OutagePolicy]
