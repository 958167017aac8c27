// @ts-nocheck
// Original file: volumes.proto

/**
 * The source node is authoritative in every phase but MOVE_DONE. In MOVE_STOPPED, no task may use it.
 */
export const MovePhase = {
  MOVE_COPYING: 'MOVE_COPYING',
  MOVE_STOPPED: 'MOVE_STOPPED',
  MOVE_DONE: 'MOVE_DONE',
  MOVE_FAILED: 'MOVE_FAILED',
} as const;

/**
 * The source node is authoritative in every phase but MOVE_DONE. In MOVE_STOPPED, no task may use it.
 */
export type MovePhaseInput =
  | 'MOVE_COPYING'
  | 0
  | 'MOVE_STOPPED'
  | 1
  | 'MOVE_DONE'
  | 2
  | 'MOVE_FAILED'
  | 3

/**
 * The source node is authoritative in every phase but MOVE_DONE. In MOVE_STOPPED, no task may use it.
 */
export type MovePhase = typeof MovePhase[keyof typeof MovePhase]
