// @ts-nocheck
// Original file: checkpoints.proto

import type { CheckpointItemInput as _tallship_v1_CheckpointItemInput, CheckpointItem as _tallship_v1_CheckpointItem } from '../../tallship/v1/CheckpointItem.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A stack's data as one revision left it. manager/deployments/README.md describes how checkpoints are taken, used and deleted.
 */
export interface CheckpointInput {
  'id'?: (string);
  /**
   * The revision that was running when the checkpoint was taken.
   */
  'revision'?: (number);
  'takenAtMs'?: (number | string | Long);
  'items'?: (_tallship_v1_CheckpointItemInput)[];
  /**
   * By service name, the images whose databases were then loaded into another version. These images cannot read the later data.
   */
  'upgradedImages'?: ({[key: string]: string});
  /**
   * The names of the jobs that had completed on this data, with the specs of `revision`.
   */
  'completedJobs'?: (string)[];
  /**
   * The volumes and directories whose data was then copied to another mount.
   */
  'copiedSources'?: (string)[];
  /**
   * True if the data came from a backup of another major version, and was upgraded before any revision ran on it.
   */
  'isForeign'?: (boolean);
  /**
   * The KeptOperation.id of the deployment that has added the checkpoint.
   */
  'operationId'?: (string);
  /**
   * True if no service that the deploy has changed was known to use the data.
   */
  'isPrecaution'?: (boolean);
}

/**
 * A stack's data as one revision left it. manager/deployments/README.md describes how checkpoints are taken, used and deleted.
 */
export interface Checkpoint {
  'id': (string);
  /**
   * The revision that was running when the checkpoint was taken.
   */
  'revision': (number);
  'takenAtMs': (number);
  'items': (_tallship_v1_CheckpointItem)[];
  /**
   * By service name, the images whose databases were then loaded into another version. These images cannot read the later data.
   */
  'upgradedImages': ({[key: string]: string});
  /**
   * The names of the jobs that had completed on this data, with the specs of `revision`.
   */
  'completedJobs': (string)[];
  /**
   * The volumes and directories whose data was then copied to another mount.
   */
  'copiedSources': (string)[];
  /**
   * True if the data came from a backup of another major version, and was upgraded before any revision ran on it.
   */
  'isForeign'?: (boolean);
  /**
   * The KeptOperation.id of the deployment that has added the checkpoint.
   */
  'operationId'?: (string);
  /**
   * True if no service that the deploy has changed was known to use the data.
   */
  'isPrecaution'?: (boolean);
}
