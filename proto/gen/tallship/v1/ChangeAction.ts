// @ts-nocheck
// Original file: control.proto

export const ChangeAction = {
  CREATE: 'CREATE',
  UPDATE: 'UPDATE',
  DELETE: 'DELETE',
  /**
   * Services: back to the previous spec. Secrets and configs: like ROTATE, with the content of the previous version.
   */
  ROLLBACK: 'ROLLBACK',
  /**
   * Secrets and configs: makes `spec.data` the current version of `id` in every service. `rotation.signal` is optional.
   */
  ROTATE: 'ROTATE',
} as const;

export type ChangeActionInput =
  | 'CREATE'
  | 0
  | 'UPDATE'
  | 1
  | 'DELETE'
  | 2
  /**
   * Services: back to the previous spec. Secrets and configs: like ROTATE, with the content of the previous version.
   */
  | 'ROLLBACK'
  | 3
  /**
   * Secrets and configs: makes `spec.data` the current version of `id` in every service. `rotation.signal` is optional.
   */
  | 'ROTATE'
  | 4

export type ChangeAction = typeof ChangeAction[keyof typeof ChangeAction]
