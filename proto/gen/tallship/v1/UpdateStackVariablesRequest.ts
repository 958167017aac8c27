// @ts-nocheck
// Original file: stacks.proto

import type { StoredEnvFileInput as _tallship_v1_StoredEnvFileInput, StoredEnvFile as _tallship_v1_StoredEnvFile } from '../../tallship/v1/StoredEnvFile.ts';
import type { Long } from '@grpc/proto-loader';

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
   * Set if the user has named the stack as a preview: how long the variables wait for its first deploy.
   */
  'previewTtlMs'?: (number | string | Long);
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
   * Set if the user has named the stack as a preview: how long the variables wait for its first deploy.
   */
  'previewTtlMs'?: (number);
}
