// @ts-nocheck
// Original file: kept-operation.proto

export const KeptCause = {
  /**
   * Nothing tells, as for a copy from before format version 6, or one that a node reports after a restore of the cluster.
   */
  CAUSE_UNKNOWN: 'CAUSE_UNKNOWN',
  CAUSE_DEPLOY: 'CAUSE_DEPLOY',
  CAUSE_UPGRADE: 'CAUSE_UPGRADE',
  CAUSE_ROLLBACK: 'CAUSE_ROLLBACK',
  /**
   * A service was changed or removed, other than by a deploy or a rollback.
   */
  CAUSE_UPDATE: 'CAUSE_UPDATE',
  CAUSE_REMOVAL: 'CAUSE_REMOVAL',
  CAUSE_RESTORE: 'CAUSE_RESTORE',
  CAUSE_MOVE: 'CAUSE_MOVE',
  CAUSE_FAILOVER: 'CAUSE_FAILOVER',
  /**
   * Another copy was chosen as the current one, or none, as by `volume adopt`, `merge` or `forget`.
   */
  CAUSE_CHOICE: 'CAUSE_CHOICE',
  /**
   * A slot has started on another node without its anonymous volumes.
   */
  CAUSE_RESCHEDULING: 'CAUSE_RESCHEDULING',
} as const;

export type KeptCauseInput =
  /**
   * Nothing tells, as for a copy from before format version 6, or one that a node reports after a restore of the cluster.
   */
  | 'CAUSE_UNKNOWN'
  | 0
  | 'CAUSE_DEPLOY'
  | 1
  | 'CAUSE_UPGRADE'
  | 2
  | 'CAUSE_ROLLBACK'
  | 3
  /**
   * A service was changed or removed, other than by a deploy or a rollback.
   */
  | 'CAUSE_UPDATE'
  | 4
  | 'CAUSE_REMOVAL'
  | 5
  | 'CAUSE_RESTORE'
  | 6
  | 'CAUSE_MOVE'
  | 7
  | 'CAUSE_FAILOVER'
  | 8
  /**
   * Another copy was chosen as the current one, or none, as by `volume adopt`, `merge` or `forget`.
   */
  | 'CAUSE_CHOICE'
  | 9
  /**
   * A slot has started on another node without its anonymous volumes.
   */
  | 'CAUSE_RESCHEDULING'
  | 10

export type KeptCause = typeof KeptCause[keyof typeof KeptCause]
