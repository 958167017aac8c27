// @ts-nocheck
// Original file: stacks.proto

import type { DeployInputsInput as _tallship_v1_DeployInputsInput, DeployInputs as _tallship_v1_DeployInputs } from '../../tallship/v1/DeployInputs.ts';
import type { PreviewInput as _tallship_v1_PreviewInput, Preview as _tallship_v1_Preview } from '../../tallship/v1/Preview.ts';
import type { UnfinishedCloneInput as _tallship_v1_UnfinishedCloneInput, UnfinishedClone as _tallship_v1_UnfinishedClone } from '../../tallship/v1/UnfinishedClone.ts';
import type { StoredEnvFileInput as _tallship_v1_StoredEnvFileInput, StoredEnvFile as _tallship_v1_StoredEnvFile } from '../../tallship/v1/StoredEnvFile.ts';
import type { CheckpointInput as _tallship_v1_CheckpointInput, Checkpoint as _tallship_v1_Checkpoint } from '../../tallship/v1/Checkpoint.ts';
import type { OneOffRunInput as _tallship_v1_OneOffRunInput, OneOffRun as _tallship_v1_OneOffRun } from '../../tallship/v1/OneOffRun.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A stack as a stored object. Its ID is the stack's name, by which the store also indexes the stack's services, networks, secrets, configs
 * and revisions. Unless it is empty, the object outlives `stack rm`, as the stack's volumes do.
 */
export interface StackInput {
  'id'?: (string);
  'version'?: (number | string | Long);
  'createdAtMs'?: (number | string | Long);
  'updatedAtMs'?: (number | string | Long);
  /**
   * The variables that a user has stored for the stack with `stack env`.
   */
  'variables'?: ({[key: string]: string});
  /**
   * The inputs of the last deploy. Absent if the client that made that deploy did not send them.
   */
  'inputs'?: (_tallship_v1_DeployInputsInput);
  /**
   * The volumes and writable bind sources that the stack used without owning them when it was removed. A volume's labels may still name the stack.
   */
  'externalVolumes'?: (string)[];
  'preview'?: (_tallship_v1_PreviewInput);
  'unfinishedClones'?: (_tallship_v1_UnfinishedCloneInput)[];
  'envFiles'?: (_tallship_v1_StoredEnvFileInput)[];
  /**
   * The names of the stored variables that a deploy must not override with a local value.
   */
  'lockedVariables'?: (string)[];
  /**
   * The stack's checkpoints, oldest first, for a cluster before format version 7. Their first change after that makes each a StoredCheckpoint.
   */
  'checkpoints'?: (_tallship_v1_CheckpointInput)[];
  /**
   * When the variables are removed. Present only if they belong to a preview that does not exist.
   */
  'variablesExpireAtMs'?: (number | string | Long);
  /**
   * For each stored revision and each service, the first one-off command that ran an image which the revision does not have.
   */
  'oneOffRuns'?: (_tallship_v1_OneOffRunInput)[];
}

/**
 * A stack as a stored object. Its ID is the stack's name, by which the store also indexes the stack's services, networks, secrets, configs
 * and revisions. Unless it is empty, the object outlives `stack rm`, as the stack's volumes do.
 */
export interface Stack {
  'id': (string);
  'version': (number);
  'createdAtMs': (number);
  'updatedAtMs': (number);
  /**
   * The variables that a user has stored for the stack with `stack env`.
   */
  'variables': ({[key: string]: string});
  /**
   * The inputs of the last deploy. Absent if the client that made that deploy did not send them.
   */
  'inputs'?: (_tallship_v1_DeployInputs);
  /**
   * The volumes and writable bind sources that the stack used without owning them when it was removed. A volume's labels may still name the stack.
   */
  'externalVolumes': (string)[];
  'preview'?: (_tallship_v1_Preview);
  'unfinishedClones': (_tallship_v1_UnfinishedClone)[];
  'envFiles': (_tallship_v1_StoredEnvFile)[];
  /**
   * The names of the stored variables that a deploy must not override with a local value.
   */
  'lockedVariables': (string)[];
  /**
   * The stack's checkpoints, oldest first, for a cluster before format version 7. Their first change after that makes each a StoredCheckpoint.
   */
  'checkpoints': (_tallship_v1_Checkpoint)[];
  /**
   * When the variables are removed. Present only if they belong to a preview that does not exist.
   */
  'variablesExpireAtMs'?: (number);
  /**
   * For each stored revision and each service, the first one-off command that ran an image which the revision does not have.
   */
  'oneOffRuns': (_tallship_v1_OneOffRun)[];
}
