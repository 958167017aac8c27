// @ts-nocheck
// Original file: notifications.proto


/**
 * The problem under which another one is listed.
 */
export interface RootCauseInput {
  'kind'?: (string);
  'object'?: (string);
  'title'?: (string);
}

/**
 * The problem under which another one is listed.
 */
export interface RootCause {
  'kind': (string);
  'object': (string);
  'title': (string);
}
