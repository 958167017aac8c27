// @ts-nocheck
// Original file: volumes.proto

export const CopyState = {
  /**
   * A task was assigned, and the agent has not reported the data yet.
   */
  COPY_RESERVED: 'COPY_RESERVED',
  /**
   * The same, but the agent was too old to report it.
   */
  COPY_ASSUMED: 'COPY_ASSUMED',
  /**
   * The agent has reported it, so it must never be created again.
   */
  COPY_PRESENT: 'COPY_PRESENT',
  /**
   * Given up. No task may use it.
   */
  COPY_STALE: 'COPY_STALE',
} as const;

export type CopyStateInput =
  /**
   * A task was assigned, and the agent has not reported the data yet.
   */
  | 'COPY_RESERVED'
  | 0
  /**
   * The same, but the agent was too old to report it.
   */
  | 'COPY_ASSUMED'
  | 1
  /**
   * The agent has reported it, so it must never be created again.
   */
  | 'COPY_PRESENT'
  | 2
  /**
   * Given up. No task may use it.
   */
  | 'COPY_STALE'
  | 3

export type CopyState = typeof CopyState[keyof typeof CopyState]
