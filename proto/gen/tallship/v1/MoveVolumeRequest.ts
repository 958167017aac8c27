// @ts-nocheck
// Original file: volumes.proto


export interface MoveVolumeRequestInput {
  /**
   * Chosen by the client. A request with a known id only reports on that move.
   */
  'id'?: (string);
  'source'?: (string);
  /**
   * Hostname or id of the target. Empty: the suitable node with the fewest tasks.
   */
  'node'?: (string);
  /**
   * Hostname or id. Needed only if several nodes have a copy.
   */
  'from'?: (string);
  /**
   * Move even if the services cannot run on the target.
   */
  'force'?: (boolean);
  /**
   * Cancel the source's move instead of starting one.
   */
  'cancel'?: (boolean);
}

export interface MoveVolumeRequest {
  /**
   * Chosen by the client. A request with a known id only reports on that move.
   */
  'id': (string);
  'source': (string);
  /**
   * Hostname or id of the target. Empty: the suitable node with the fewest tasks.
   */
  'node': (string);
  /**
   * Hostname or id. Needed only if several nodes have a copy.
   */
  'from': (string);
  /**
   * Move even if the services cannot run on the target.
   */
  'force': (boolean);
  /**
   * Cancel the source's move instead of starting one.
   */
  'cancel': (boolean);
}
