// @ts-nocheck
// Original file: deployments.proto

/**
 * What a client has asked for. It never changes, so a deploy that rolls itself back stays a deploy.
 */
export const DeploymentKind = {
  KIND_DEPLOY: 'KIND_DEPLOY',
  KIND_ROLLBACK: 'KIND_ROLLBACK',
  /**
   * A stop, start or restart.
   */
  KIND_LIFECYCLE: 'KIND_LIFECYCLE',
  KIND_REMOVAL: 'KIND_REMOVAL',
} as const;

/**
 * What a client has asked for. It never changes, so a deploy that rolls itself back stays a deploy.
 */
export type DeploymentKindInput =
  | 'KIND_DEPLOY'
  | 0
  | 'KIND_ROLLBACK'
  | 1
  /**
   * A stop, start or restart.
   */
  | 'KIND_LIFECYCLE'
  | 2
  | 'KIND_REMOVAL'
  | 3

/**
 * What a client has asked for. It never changes, so a deploy that rolls itself back stays a deploy.
 */
export type DeploymentKind = typeof DeploymentKind[keyof typeof DeploymentKind]
