// @ts-nocheck
// Original file: deployments.proto

export const StepAction = {
  STEP_WAIT: 'STEP_WAIT',
  /**
   * Creates or updates `networks` and `services`.
   */
  STEP_APPLY: 'STEP_APPLY',
  /**
   * Gives existing services the interim specs in `services`. Those specs free what other services are about to take, such as published
   * ports.
   */
  STEP_RELEASE: 'STEP_RELEASE',
  /**
   * Restores the specs of the revision in `Deployment.target_revision`. From format version 5, it skips those that `services` names.
   */
  STEP_RESTORE: 'STEP_RESTORE',
  /**
   * Removes services and networks.
   */
  STEP_PRUNE: 'STEP_PRUNE',
  STEP_RECORD: 'STEP_RECORD',
  /**
   * Removes secrets and configs, unless a service or a rollback needs them.
   */
  STEP_CLEAN_UP: 'STEP_CLEAN_UP',
  /**
   * Marks the services in `ids` as stopped.
   */
  STEP_STOP: 'STEP_STOP',
  /**
   * Clears the stopped flag of the services in `ids` and `services`, and replaces the tasks in `task_ids`.
   */
  STEP_START: 'STEP_START',
  /**
   * Creates the services in `services` as stopped.
   */
  STEP_CREATE_STOPPED: 'STEP_CREATE_STOPPED',
  /**
   * Removes services, networks, secrets and configs, and reports each in `results`.
   */
  STEP_REMOVE: 'STEP_REMOVE',
  /**
   * Deletes the stack's copies of the volumes in `ids`.
   */
  STEP_DELETE_VOLUMES: 'STEP_DELETE_VOLUMES',
  /**
   * Clones the data that the services of the later steps lack.
   */
  STEP_CLONE_DATA: 'STEP_CLONE_DATA',
  /**
   * Deletes the project directories, deleted volumes and unfinished clones of a preview or a rehearsal on every node.
   */
  STEP_DELETE_FILES: 'STEP_DELETE_FILES',
  /**
   * Keeps a checkpoint of the data that the later steps may change.
   */
  STEP_CHECKPOINT: 'STEP_CHECKPOINT',
  /**
   * Replaces the data of stopped services. The transaction that makes the new data current also writes the specs that belong to it.
   */
  STEP_REPLACE_DATA: 'STEP_REPLACE_DATA',
  /**
   * Secures the turn and the disk space of the later STEP_REPLACE_DATA, while the services still run.
   */
  STEP_PREPARE_DATA: 'STEP_PREPARE_DATA',
} as const;

export type StepActionInput =
  | 'STEP_WAIT'
  | 0
  /**
   * Creates or updates `networks` and `services`.
   */
  | 'STEP_APPLY'
  | 1
  /**
   * Gives existing services the interim specs in `services`. Those specs free what other services are about to take, such as published
   * ports.
   */
  | 'STEP_RELEASE'
  | 2
  /**
   * Restores the specs of the revision in `Deployment.target_revision`. From format version 5, it skips those that `services` names.
   */
  | 'STEP_RESTORE'
  | 3
  /**
   * Removes services and networks.
   */
  | 'STEP_PRUNE'
  | 4
  | 'STEP_RECORD'
  | 5
  /**
   * Removes secrets and configs, unless a service or a rollback needs them.
   */
  | 'STEP_CLEAN_UP'
  | 6
  /**
   * Marks the services in `ids` as stopped.
   */
  | 'STEP_STOP'
  | 30
  /**
   * Clears the stopped flag of the services in `ids` and `services`, and replaces the tasks in `task_ids`.
   */
  | 'STEP_START'
  | 31
  /**
   * Creates the services in `services` as stopped.
   */
  | 'STEP_CREATE_STOPPED'
  | 32
  /**
   * Removes services, networks, secrets and configs, and reports each in `results`.
   */
  | 'STEP_REMOVE'
  | 33
  /**
   * Deletes the stack's copies of the volumes in `ids`.
   */
  | 'STEP_DELETE_VOLUMES'
  | 34
  /**
   * Clones the data that the services of the later steps lack.
   */
  | 'STEP_CLONE_DATA'
  | 35
  /**
   * Deletes the project directories, deleted volumes and unfinished clones of a preview or a rehearsal on every node.
   */
  | 'STEP_DELETE_FILES'
  | 36
  /**
   * Keeps a checkpoint of the data that the later steps may change.
   */
  | 'STEP_CHECKPOINT'
  | 37
  /**
   * Replaces the data of stopped services. The transaction that makes the new data current also writes the specs that belong to it.
   */
  | 'STEP_REPLACE_DATA'
  | 38
  /**
   * Secures the turn and the disk space of the later STEP_REPLACE_DATA, while the services still run.
   */
  | 'STEP_PREPARE_DATA'
  | 39

export type StepAction = typeof StepAction[keyof typeof StepAction]
