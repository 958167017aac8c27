// @ts-nocheck
// Original file: stacks.proto

import type { StackRevisionInput as _tallship_v1_StackRevisionInput, StackRevision as _tallship_v1_StackRevision } from '../../tallship/v1/StackRevision.ts';

export interface StackHistoryInput {
  /**
   * The stack's revisions, oldest first.
   */
  'revisions'?: (_tallship_v1_StackRevisionInput)[];
  /**
   * The stack's current services that others wait for with `service_completed_successfully`. Only `ListStackRevisions` sets this field.
   */
  'awaitedJobs'?: (string)[];
}

export interface StackHistory {
  /**
   * The stack's revisions, oldest first.
   */
  'revisions': (_tallship_v1_StackRevision)[];
  /**
   * The stack's current services that others wait for with `service_completed_successfully`. Only `ListStackRevisions` sets this field.
   */
  'awaitedJobs': (string)[];
}
