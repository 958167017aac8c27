// @ts-nocheck
// Original file: dispatcher.proto


export interface ContentCommandInput {
  'hold'?: (string)[];
  'drop'?: (string)[];
}

export interface ContentCommand {
  'hold': (string)[];
  'drop': (string)[];
}
