// @ts-nocheck
// Original file: objects.proto


export interface TaskCountsInput {
  /**
   * Tasks that are meant to run and have not ended, and how many of those are running.
   */
  'desired'?: (number);
  'running'?: (number);
  /**
   * Of the current spec version.
   */
  'completed'?: (number);
  /**
   * Of the desired tasks, those in a crash loop.
   */
  'crashing'?: (number);
}

export interface TaskCounts {
  /**
   * Tasks that are meant to run and have not ended, and how many of those are running.
   */
  'desired': (number);
  'running': (number);
  /**
   * Of the current spec version.
   */
  'completed': (number);
  /**
   * Of the desired tasks, those in a crash loop.
   */
  'crashing'?: (number);
}
