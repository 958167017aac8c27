// @ts-nocheck
// Original file: volumes.proto


/**
 * Written by the scheduler.
 */
export interface TaskStorageInput {
  /**
   * Sources that must already exist. The agent rejects the task rather than create them empty.
   */
  'required'?: (string)[];
  /**
   * The task cannot be placed while its predecessor runs, whatever the update order says.
   */
  'stopFirst'?: (boolean);
  /**
   * What the task starts without: anonymous volumes left on another node, or a missing read-only bind source.
   */
  'warning'?: (string);
  /**
   * Sources whose copy on this node was chosen with `volume adopt`. The agent accepts them even if they were moved away.
   */
  'adopted'?: (string)[];
}

/**
 * Written by the scheduler.
 */
export interface TaskStorage {
  /**
   * Sources that must already exist. The agent rejects the task rather than create them empty.
   */
  'required': (string)[];
  /**
   * The task cannot be placed while its predecessor runs, whatever the update order says.
   */
  'stopFirst': (boolean);
  /**
   * What the task starts without: anonymous volumes left on another node, or a missing read-only bind source.
   */
  'warning': (string);
  /**
   * Sources whose copy on this node was chosen with `volume adopt`. The agent accepts them even if they were moved away.
   */
  'adopted': (string)[];
}
