// @ts-nocheck
// Original file: node-steps.proto

import type { BackupItemInput as _tallship_v1_BackupItemInput, BackupItem as _tallship_v1_BackupItem } from '../../tallship/v1/BackupItem.ts';
import type { DumpCommandInput as _tallship_v1_DumpCommandInput, DumpCommand as _tallship_v1_DumpCommand } from '../../tallship/v1/DumpCommand.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * An item of data or a dump, before it is saved.
 */
export interface CaptureRequestInput {
  'item'?: (_tallship_v1_BackupItemInput);
  'freezeTimeoutMs'?: (number | string | Long);
  /**
   * An earlier snapshot of the same files, which did not change while it was made. restic need not read them again.
   */
  'parentId'?: (string);
  /**
   * The paths in it that deploys write project files to.
   */
  'projectPaths'?: (string)[];
  'dump'?: (_tallship_v1_DumpCommandInput);
}

/**
 * An item of data or a dump, before it is saved.
 */
export interface CaptureRequest {
  'item': (_tallship_v1_BackupItem);
  'freezeTimeoutMs': (number);
  /**
   * An earlier snapshot of the same files, which did not change while it was made. restic need not read them again.
   */
  'parentId'?: (string);
  /**
   * The paths in it that deploys write project files to.
   */
  'projectPaths': (string)[];
  'dump'?: (_tallship_v1_DumpCommand);
}
