// @ts-nocheck
// Original file: replication.proto


export interface PromoteVolumeRequestInput {
  /**
   * Chosen by the client: 1 to 32 lowercase letters and digits. A request with a known id only reports on that promotion.
   */
  'id'?: (string);
  'source'?: (string);
  /**
   * Hostname or id. Empty: the node with the newest copy.
   */
  'node'?: (string);
  /**
   * The user has confirmed that the owner's host is off.
   */
  'isConfirmed'?: (boolean);
  /**
   * Only says what would happen.
   */
  'dryRun'?: (boolean);
  /**
   * As in VolumeCopyRequest. An older client leaves it out, and has made the check itself.
   */
  'tasksAreStopped'?: (boolean);
}

export interface PromoteVolumeRequest {
  /**
   * Chosen by the client: 1 to 32 lowercase letters and digits. A request with a known id only reports on that promotion.
   */
  'id': (string);
  'source': (string);
  /**
   * Hostname or id. Empty: the node with the newest copy.
   */
  'node': (string);
  /**
   * The user has confirmed that the owner's host is off.
   */
  'isConfirmed': (boolean);
  /**
   * Only says what would happen.
   */
  'dryRun': (boolean);
  /**
   * As in VolumeCopyRequest. An older client leaves it out, and has made the check itself.
   */
  'tasksAreStopped'?: (boolean);
}
