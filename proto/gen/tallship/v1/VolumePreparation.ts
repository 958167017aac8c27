// @ts-nocheck
// Original file: volume-settings.proto


/**
 * Present while a volume's labels have yet to take effect in a way that restarts its services.
 */
export interface VolumePreparationInput {
  /**
   * What is under way, or why it has failed.
   */
  'message'?: (string);
  'hasFailed'?: (boolean);
}

/**
 * Present while a volume's labels have yet to take effect in a way that restarts its services.
 */
export interface VolumePreparation {
  /**
   * What is under way, or why it has failed.
   */
  'message': (string);
  'hasFailed': (boolean);
}
