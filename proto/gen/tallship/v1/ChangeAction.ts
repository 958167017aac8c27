// @ts-nocheck
// Original file: control.proto

export const ChangeAction = {
  CREATE: 'CREATE',
  UPDATE: 'UPDATE',
  DELETE: 'DELETE',
  /**
   * Services: back to the previous spec.
   */
  ROLLBACK: 'ROLLBACK',
} as const;

export type ChangeActionInput =
  | 'CREATE'
  | 0
  | 'UPDATE'
  | 1
  | 'DELETE'
  | 2
  /**
   * Services: back to the previous spec.
   */
  | 'ROLLBACK'
  | 3

export type ChangeAction = typeof ChangeAction[keyof typeof ChangeAction]
