// @ts-nocheck
// Original file: protection.proto


export interface ShortfallListInput {
  /**
   * A sentence for each way in which data has less protection than was asked for.
   */
  'shortfalls'?: (string)[];
  /**
   * Whether any volume asks for copies, or backups are configured.
   */
  'isRequested'?: (boolean);
}

export interface ShortfallList {
  /**
   * A sentence for each way in which data has less protection than was asked for.
   */
  'shortfalls': (string)[];
  /**
   * Whether any volume asks for copies, or backups are configured.
   */
  'isRequested': (boolean);
}
