// @ts-nocheck
// Original file: objects.proto

export const TaskObstacle = {
  OBSTACLE_OTHER: 'OBSTACLE_OTHER',
  /**
   * A move, a restore, a promotion or a conversion is working on the task's data, so the task must wait.
   */
  OBSTACLE_DATA_HELD: 'OBSTACLE_DATA_HELD',
  /**
   * No eligible node has a path or a device that the task needs.
   */
  OBSTACLE_MISSING_ON_HOST: 'OBSTACLE_MISSING_ON_HOST',
  /**
   * The task listens on some ports, but not on its domain's port.
   */
  OBSTACLE_WRONG_PORT: 'OBSTACLE_WRONG_PORT',
  /**
   * The task's container is paused or held. A running task then also has `check_failure`, whether or not it has a health check.
   */
  OBSTACLE_PAUSED: 'OBSTACLE_PAUSED',
} as const;

export type TaskObstacleInput =
  | 'OBSTACLE_OTHER'
  | 0
  /**
   * A move, a restore, a promotion or a conversion is working on the task's data, so the task must wait.
   */
  | 'OBSTACLE_DATA_HELD'
  | 1
  /**
   * No eligible node has a path or a device that the task needs.
   */
  | 'OBSTACLE_MISSING_ON_HOST'
  | 2
  /**
   * The task listens on some ports, but not on its domain's port.
   */
  | 'OBSTACLE_WRONG_PORT'
  | 3
  /**
   * The task's container is paused or held. A running task then also has `check_failure`, whether or not it has a health check.
   */
  | 'OBSTACLE_PAUSED'
  | 4

export type TaskObstacle = typeof TaskObstacle[keyof typeof TaskObstacle]
