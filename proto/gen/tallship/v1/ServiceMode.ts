// @ts-nocheck
// Original file: specs.proto

export const ServiceMode = {
  REPLICATED: 'REPLICATED',
  /**
   * One task on every eligible node.
   */
  GLOBAL: 'GLOBAL',
  /**
   * Like REPLICATED and GLOBAL, but each task runs to completion once. A new spec runs the job again.
   */
  REPLICATED_JOB: 'REPLICATED_JOB',
  GLOBAL_JOB: 'GLOBAL_JOB',
} as const;

export type ServiceModeInput =
  | 'REPLICATED'
  | 0
  /**
   * One task on every eligible node.
   */
  | 'GLOBAL'
  | 1
  /**
   * Like REPLICATED and GLOBAL, but each task runs to completion once. A new spec runs the job again.
   */
  | 'REPLICATED_JOB'
  | 2
  | 'GLOBAL_JOB'
  | 3

export type ServiceMode = typeof ServiceMode[keyof typeof ServiceMode]
