// @ts-nocheck
// Original file: notifications.proto


/**
 * Names a problem that is the cause or a consequence of another one.
 */
export interface RootCauseInput {
  'kind'?: (string);
  'object'?: (string);
  'title'?: (string);
}

/**
 * Names a problem that is the cause or a consequence of another one.
 */
export interface RootCause {
  'kind': (string);
  'object': (string);
  'title': (string);
}
