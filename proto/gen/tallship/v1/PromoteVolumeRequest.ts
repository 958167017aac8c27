// @ts-nocheck
// Original file: replication.proto


export interface PromoteVolumeRequestInput {
  /**
   * The promotion's ID, which the client chooses: 1 to 32 lowercase letters and digits. A request with a known ID only reports on that
   * promotion.
   */
  'id'?: (string);
  'source'?: (string);
  /**
   * The hostname or ID of the node whose copy to promote. If it is empty, the node with the newest copy is chosen.
   */
  'node'?: (string);
  /**
   * True if the user has confirmed that the owner's host is off.
   */
  'isConfirmed'?: (boolean);
  /**
   * If true, the response only says what would happen, and nothing changes.
   */
  'dryRun'?: (boolean);
  /**
   * True if the user has confirmed that no container uses the owner's copy, although its host answers; see VolumeCopyRequest. An older
   * client omits this field, and has made the check itself.
   */
  'tasksAreStopped'?: (boolean);
  /**
   * True if the user has agreed to go on without the last writes of a sick owner that cannot hand them over.
   */
  'acceptsLoss'?: (boolean);
}

export interface PromoteVolumeRequest {
  /**
   * The promotion's ID, which the client chooses: 1 to 32 lowercase letters and digits. A request with a known ID only reports on that
   * promotion.
   */
  'id': (string);
  'source': (string);
  /**
   * The hostname or ID of the node whose copy to promote. If it is empty, the node with the newest copy is chosen.
   */
  'node': (string);
  /**
   * True if the user has confirmed that the owner's host is off.
   */
  'isConfirmed': (boolean);
  /**
   * If true, the response only says what would happen, and nothing changes.
   */
  'dryRun': (boolean);
  /**
   * True if the user has confirmed that no container uses the owner's copy, although its host answers; see VolumeCopyRequest. An older
   * client omits this field, and has made the check itself.
   */
  'tasksAreStopped'?: (boolean);
  /**
   * True if the user has agreed to go on without the last writes of a sick owner that cannot hand them over.
   */
  'acceptsLoss'?: (boolean);
}
