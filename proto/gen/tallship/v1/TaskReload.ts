// @ts-nocheck
// Original file: objects.proto


/**
 * Tells the agent to rewrite a task's secrets and configs, and to signal its container.
 */
export interface TaskReloadInput {
  /**
   * Counts the task's reloads.
   */
  'sequence'?: (number);
  'signal'?: (string);
}

/**
 * Tells the agent to rewrite a task's secrets and configs, and to signal its container.
 */
export interface TaskReload {
  /**
   * Counts the task's reloads.
   */
  'sequence': (number);
  'signal': (string);
}
