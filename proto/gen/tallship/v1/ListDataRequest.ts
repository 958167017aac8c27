// @ts-nocheck
// Original file: protection.proto


export interface ListDataRequestInput {
  /**
   * Empty for all services.
   */
  'serviceIds'?: (string)[];
}

export interface ListDataRequest {
  /**
   * Empty for all services.
   */
  'serviceIds': (string)[];
}
