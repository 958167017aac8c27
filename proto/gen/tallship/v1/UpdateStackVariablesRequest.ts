// @ts-nocheck
// Original file: stacks.proto

import type { StoredEnvFileInput as _tallship_v1_StoredEnvFileInput, StoredEnvFile as _tallship_v1_StoredEnvFile } from '../../tallship/v1/StoredEnvFile.ts';

export interface UpdateStackVariablesRequestInput {
  'stack'?: (string);
  'set'?: ({[key: string]: string});
  'unset'?: (string)[];
  /**
   * Applies `set` and `unset` to the stored variables of this env file alone.
   */
  'envFile'?: (string);
  /**
   * Replaces the stored variables of one env file, and leaves those of the other files as they are, whatever `set` contains.
   */
  'imported'?: (_tallship_v1_StoredEnvFileInput);
  'lock'?: (string)[];
  'unlock'?: (string)[];
  /**
   * True if the user has named the stack as a preview, whose variables expire while it does not exist.
   */
  'isPreview'?: (boolean);
}

export interface UpdateStackVariablesRequest {
  'stack': (string);
  'set': ({[key: string]: string});
  'unset': (string)[];
  /**
   * Applies `set` and `unset` to the stored variables of this env file alone.
   */
  'envFile'?: (string);
  /**
   * Replaces the stored variables of one env file, and leaves those of the other files as they are, whatever `set` contains.
   */
  'imported'?: (_tallship_v1_StoredEnvFile);
  'lock': (string)[];
  'unlock': (string)[];
  /**
   * True if the user has named the stack as a preview, whose variables expire while it does not exist.
   */
  'isPreview'?: (boolean);
}
