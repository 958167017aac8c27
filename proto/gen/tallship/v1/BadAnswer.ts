// @ts-nocheck
// Original file: proxy-status.proto


/**
 * A probe that has ended with an error status or in a redirect loop.
 */
export interface BadAnswerInput {
  'taskId'?: (string);
  'route'?: (string);
  /**
   * The HTTP status that a visitor gets last.
   */
  'status'?: (number);
  'reason'?: (string);
}

/**
 * A probe that has ended with an error status or in a redirect loop.
 */
export interface BadAnswer {
  'taskId': (string);
  'route': (string);
  /**
   * The HTTP status that a visitor gets last.
   */
  'status': (number);
  'reason': (string);
}
