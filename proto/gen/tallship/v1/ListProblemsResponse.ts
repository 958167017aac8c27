// @ts-nocheck
// Original file: notifications.proto

import type { OpenProblemInput as _tallship_v1_OpenProblemInput, OpenProblem as _tallship_v1_OpenProblem } from '../../tallship/v1/OpenProblem.ts';

export interface ListProblemsResponseInput {
  /**
   * The open problems, with causes listed before their effects. Empty for a healthy cluster.
   */
  'problems'?: (_tallship_v1_OpenProblemInput)[];
  /**
   * Why the list may be incomplete, for example just after an election. Empty if the list is complete.
   */
  'gap'?: (string);
  /**
   * Reminders of states that are not problems but are easy to forget, such as maintenance mode. Each names the command that ends the state.
   */
  'notes'?: (string)[];
  /**
   * What harms nothing yet, but will after some time or one failure.
   */
  'risks'?: (_tallship_v1_OpenProblemInput)[];
  /**
   * The problems and risks that the user has acknowledged. They are in neither of the other lists.
   */
  'acknowledged'?: (_tallship_v1_OpenProblemInput)[];
  /**
   * One sentence for each check that could not run, which says what is unknown and why.
   */
  'unchecked'?: (string)[];
  /**
   * In a stack's list, the faults of its services that have not lasted long enough to be listed as problems.
   */
  'pending'?: (_tallship_v1_OpenProblemInput)[];
}

export interface ListProblemsResponse {
  /**
   * The open problems, with causes listed before their effects. Empty for a healthy cluster.
   */
  'problems': (_tallship_v1_OpenProblem)[];
  /**
   * Why the list may be incomplete, for example just after an election. Empty if the list is complete.
   */
  'gap': (string);
  /**
   * Reminders of states that are not problems but are easy to forget, such as maintenance mode. Each names the command that ends the state.
   */
  'notes': (string)[];
  /**
   * What harms nothing yet, but will after some time or one failure.
   */
  'risks': (_tallship_v1_OpenProblem)[];
  /**
   * The problems and risks that the user has acknowledged. They are in neither of the other lists.
   */
  'acknowledged': (_tallship_v1_OpenProblem)[];
  /**
   * One sentence for each check that could not run, which says what is unknown and why.
   */
  'unchecked': (string)[];
  /**
   * In a stack's list, the faults of its services that have not lasted long enough to be listed as problems.
   */
  'pending': (_tallship_v1_OpenProblem)[];
}
