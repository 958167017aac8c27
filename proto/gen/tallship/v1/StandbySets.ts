// @ts-nocheck
// Original file: objects.proto

import type { StandbySetInput as _tallship_v1_StandbySetInput, StandbySet as _tallship_v1_StandbySet } from '../../tallship/v1/StandbySet.ts';

/**
 * The sets of nodes with which an agent may be renewing a task's lease, oldest first. A set is stored before the agent learns of it, and
 * removed once the agent reports a later one.
 */
export interface StandbySetsInput {
  'sets'?: (_tallship_v1_StandbySetInput)[];
}

/**
 * The sets of nodes with which an agent may be renewing a task's lease, oldest first. A set is stored before the agent learns of it, and
 * removed once the agent reports a later one.
 */
export interface StandbySets {
  'sets': (_tallship_v1_StandbySet)[];
}
