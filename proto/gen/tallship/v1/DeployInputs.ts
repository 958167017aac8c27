// @ts-nocheck
// Original file: stacks.proto

import type { DeployedEnvFileInput as _tallship_v1_DeployedEnvFileInput, DeployedEnvFile as _tallship_v1_DeployedEnvFile } from '../../tallship/v1/DeployedEnvFile.ts';
import type { EnvironmentSourceInput as _tallship_v1_EnvironmentSourceInput, EnvironmentSource as _tallship_v1_EnvironmentSource } from '../../tallship/v1/EnvironmentSource.ts';

/**
 * What a deploy read besides the Compose files. It is stored because another checkout of the project may lack these inputs.
 */
export interface DeployInputsInput {
  /**
   * The variables that were substituted.
   */
  'variables'?: ({[key: string]: string});
  /**
   * The env files that gave services their variables, relative to the project directory. Release 0.3.0 lists only the optional ones.
   */
  'envFiles'?: (string)[];
  /**
   * The variables that were unset, and so are empty in all of the stack's services.
   */
  'blanks'?: (string)[];
  /**
   * The variables that came from an env file. A deploy from a checkout without an env file keeps their values, even where the Compose file
   * has a default.
   */
  'fromFiles'?: (string)[];
  'serviceFiles'?: (_tallship_v1_DeployedEnvFileInput)[];
  /**
   * One entry for each name in the environment of any service.
   */
  'environment'?: (_tallship_v1_EnvironmentSourceInput)[];
}

/**
 * What a deploy read besides the Compose files. It is stored because another checkout of the project may lack these inputs.
 */
export interface DeployInputs {
  /**
   * The variables that were substituted.
   */
  'variables': ({[key: string]: string});
  /**
   * The env files that gave services their variables, relative to the project directory. Release 0.3.0 lists only the optional ones.
   */
  'envFiles': (string)[];
  /**
   * The variables that were unset, and so are empty in all of the stack's services.
   */
  'blanks': (string)[];
  /**
   * The variables that came from an env file. A deploy from a checkout without an env file keeps their values, even where the Compose file
   * has a default.
   */
  'fromFiles': (string)[];
  'serviceFiles': (_tallship_v1_DeployedEnvFile)[];
  /**
   * One entry for each name in the environment of any service.
   */
  'environment': (_tallship_v1_EnvironmentSource)[];
}
