// @ts-nocheck
// Original file: control.proto


export interface ListFilterInput {
  /**
   * One prefix of each list that is not empty must match, ignoring case.
   */
  'idPrefixes'?: (string)[];
  'namePrefixes'?: (string)[];
  /**
   * Omits tasks that have ended or were told to stop.
   */
  'activeTasks'?: (boolean);
}

export interface ListFilter {
  /**
   * One prefix of each list that is not empty must match, ignoring case.
   */
  'idPrefixes': (string)[];
  'namePrefixes': (string)[];
  /**
   * Omits tasks that have ended or were told to stop.
   */
  'activeTasks': (boolean);
}
