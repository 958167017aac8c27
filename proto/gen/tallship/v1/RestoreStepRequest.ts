// @ts-nocheck
// Original file: node-steps.proto

import type { NodeStepTypeInput as _tallship_v1_NodeStepTypeInput, NodeStepType as _tallship_v1_NodeStepType } from '../../tallship/v1/NodeStepType.ts';
import type { RepositoryKeysInput as _tallship_v1_RepositoryKeysInput, RepositoryKeys as _tallship_v1_RepositoryKeys } from '../../tallship/v1/RepositoryKeys.ts';
import type { RestoreItemInput as _tallship_v1_RestoreItemInput, RestoreItem as _tallship_v1_RestoreItem } from '../../tallship/v1/RestoreItem.ts';
import type { DumpCommandInput as _tallship_v1_DumpCommandInput, DumpCommand as _tallship_v1_DumpCommand } from '../../tallship/v1/DumpCommand.ts';

export interface RestoreStepRequestInput {
  'type'?: (_tallship_v1_NodeStepTypeInput);
  'repository'?: (_tallship_v1_RepositoryKeysInput);
  /**
   * True if the step is paired with a `serve` step on the node that has the repository's directory.
   */
  'isLinked'?: (boolean);
  'id'?: (string);
  /**
   * The suffix of the name under which the replaced data is kept.
   */
  'suffix'?: (string);
  'item'?: (_tallship_v1_RestoreItemInput);
  'prefix'?: (string);
  'knownIds'?: (string)[];
  'snapshotId'?: (string);
  'digests'?: (string)[];
  'taskId'?: (string);
  'command'?: (string)[];
  'path'?: (string);
  /**
   * For `pipe` and `probe`: the command whose output is read.
   */
  'dump'?: (_tallship_v1_DumpCommandInput);
  /**
   * For `runs`: leave out a run whose manifest is lost, instead of failing.
   */
  'skipsLost'?: (boolean);
  /**
   * For `clear`: the copies of checkpoints that the node evicts after all others, until the item is finished or reverted.
   */
  'evictedLast'?: (string)[];
}

export interface RestoreStepRequest {
  'type': (_tallship_v1_NodeStepType);
  'repository'?: (_tallship_v1_RepositoryKeys);
  /**
   * True if the step is paired with a `serve` step on the node that has the repository's directory.
   */
  'isLinked': (boolean);
  'id': (string);
  /**
   * The suffix of the name under which the replaced data is kept.
   */
  'suffix': (string);
  'item': (_tallship_v1_RestoreItem);
  'prefix': (string);
  'knownIds': (string)[];
  'snapshotId': (string);
  'digests': (string)[];
  'taskId': (string);
  'command': (string)[];
  'path': (string);
  /**
   * For `pipe` and `probe`: the command whose output is read.
   */
  'dump'?: (_tallship_v1_DumpCommand);
  /**
   * For `runs`: leave out a run whose manifest is lost, instead of failing.
   */
  'skipsLost'?: (boolean);
  /**
   * For `clear`: the copies of checkpoints that the node evicts after all others, until the item is finished or reverted.
   */
  'evictedLast': (string)[];
}
