// @ts-nocheck
// Original file: dispatcher.proto


export interface ShutdownProgressInput {
  /**
   * Each completes "waiting for".
   */
  'waitingFor'?: (string)[];
  /**
   * No other node could take this node's traffic.
   */
  'isLastNode'?: (boolean);
}

export interface ShutdownProgress {
  /**
   * Each completes "waiting for".
   */
  'waitingFor': (string)[];
  /**
   * No other node could take this node's traffic.
   */
  'isLastNode': (boolean);
}
