// @ts-nocheck
// Original file: specs.proto


export interface DataSpecInput {
  'name'?: (string);
  'labels'?: ({[key: string]: string});
  'data'?: (Buffer | Uint8Array | string);
  /**
   * `golang`: the data is a Go template that is rendered for each task. Empty: the data is used as is.
   */
  'templateDriver'?: (string);
}

export interface DataSpec {
  'name': (string);
  'labels': ({[key: string]: string});
  'data': (Buffer);
  /**
   * `golang`: the data is a Go template that is rendered for each task. Empty: the data is used as is.
   */
  'templateDriver': (string);
}
