// @ts-nocheck
// Original file: specs.proto


export interface ServiceNamesInput {
  'names'?: (string)[];
}

export interface ServiceNames {
  'names': (string)[];
}
