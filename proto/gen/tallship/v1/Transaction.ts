// @ts-nocheck
// Original file: store.proto

import type { StoreActionInput as _tallship_v1_StoreActionInput, StoreAction as _tallship_v1_StoreAction } from '../../tallship/v1/StoreAction.ts';

/**
 * One transaction. Applying it is deterministic: everything that needs a clock or chance was decided before it was proposed.
 */
export interface TransactionInput {
  /**
   * Unique per proposal; the proposer finds its own entry by it.
   */
  'id'?: (string);
  'actions'?: (_tallship_v1_StoreActionInput)[];
  /**
   * Who requested it. Only events use this: it has no effect on the state.
   */
  'actor'?: (string);
  /**
   * A manager that reads only older formats stops instead of applying the transaction. 0: version 1.
   */
  'formatVersion'?: (number);
}

/**
 * One transaction. Applying it is deterministic: everything that needs a clock or chance was decided before it was proposed.
 */
export interface Transaction {
  /**
   * Unique per proposal; the proposer finds its own entry by it.
   */
  'id': (string);
  'actions': (_tallship_v1_StoreAction)[];
  /**
   * Who requested it. Only events use this: it has no effect on the state.
   */
  'actor': (string);
  /**
   * A manager that reads only older formats stops instead of applying the transaction. 0: version 1.
   */
  'formatVersion': (number);
}
