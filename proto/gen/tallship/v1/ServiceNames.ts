// @ts-nocheck
// Original file: objects.proto


export interface ServiceNamesInput {
  'names'?: (string)[];
}

export interface ServiceNames {
  'names': (string)[];
}
