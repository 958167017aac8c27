// @ts-nocheck
// Original file: restores.proto


/**
 * What a restore was asked to restore. The fields are those of StartRestoreRequest.
 */
export interface RestoreScopeInput {
  'source'?: (string);
  'stack'?: (string);
  'cluster'?: (boolean);
  'undo'?: (string);
  'name'?: (string);
}

/**
 * What a restore was asked to restore. The fields are those of StartRestoreRequest.
 */
export interface RestoreScope {
  'source': (string);
  'stack': (string);
  'cluster': (boolean);
  'undo': (string);
  'name': (string);
}
