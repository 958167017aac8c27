// @ts-nocheck
// Original file: deployments.proto

export const LifecycleAction = {
  LIFECYCLE_START: 'LIFECYCLE_START',
  LIFECYCLE_STOP: 'LIFECYCLE_STOP',
  LIFECYCLE_RESTART: 'LIFECYCLE_RESTART',
} as const;

export type LifecycleActionInput =
  | 'LIFECYCLE_START'
  | 0
  | 'LIFECYCLE_STOP'
  | 1
  | 'LIFECYCLE_RESTART'
  | 2

export type LifecycleAction = typeof LifecycleAction[keyof typeof LifecycleAction]
