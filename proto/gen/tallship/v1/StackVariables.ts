// @ts-nocheck
// Original file: stacks.proto

import type { DeployInputsInput as _tallship_v1_DeployInputsInput, DeployInputs as _tallship_v1_DeployInputs } from '../../tallship/v1/DeployInputs.ts';
import type { StoredEnvFileInput as _tallship_v1_StoredEnvFileInput, StoredEnvFile as _tallship_v1_StoredEnvFile } from '../../tallship/v1/StoredEnvFile.ts';

export interface StackVariablesInput {
  /**
   * The variables that a user has stored with `stack env`, as in Stack.variables.
   */
  'variables'?: ({[key: string]: string});
  'inputs'?: (_tallship_v1_DeployInputsInput);
  /**
   * True if each value that cannot be read in the stack's specs has been replaced by a placeholder.
   */
  'isRedacted'?: (boolean);
  /**
   * For each placeholder, the digest that is part of the name of the secret with the real value. For a secret that has hidden values
   * inside a longer text, the key is instead the digest of that text with their placeholders.
   */
  'secretDigests'?: ({[key: string]: string});
  'envFiles'?: (_tallship_v1_StoredEnvFileInput)[];
  'lockedVariables'?: (string)[];
}

export interface StackVariables {
  /**
   * The variables that a user has stored with `stack env`, as in Stack.variables.
   */
  'variables': ({[key: string]: string});
  'inputs'?: (_tallship_v1_DeployInputs);
  /**
   * True if each value that cannot be read in the stack's specs has been replaced by a placeholder.
   */
  'isRedacted': (boolean);
  /**
   * For each placeholder, the digest that is part of the name of the secret with the real value. For a secret that has hidden values
   * inside a longer text, the key is instead the digest of that text with their placeholders.
   */
  'secretDigests': ({[key: string]: string});
  'envFiles': (_tallship_v1_StoredEnvFile)[];
  'lockedVariables': (string)[];
}
