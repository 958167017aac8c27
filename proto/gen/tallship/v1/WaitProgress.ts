// @ts-nocheck
// Original file: deployments.proto


export interface WaitProgressInput {
  /**
   * `shop_web: 1/2 running`
   */
  'summary'?: (string);
  /**
   * What its tasks are doing.
   */
  'detail'?: (string);
  'warning'?: (string);
  'name'?: (string);
}

export interface WaitProgress {
  /**
   * `shop_web: 1/2 running`
   */
  'summary': (string);
  /**
   * What its tasks are doing.
   */
  'detail': (string);
  'warning': (string);
  'name': (string);
}
