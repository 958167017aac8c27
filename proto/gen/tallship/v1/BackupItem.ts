// @ts-nocheck
// Original file: backups.proto

import type { BackupItemKindInput as _tallship_v1_BackupItemKindInput, BackupItemKind as _tallship_v1_BackupItemKind } from '../../tallship/v1/BackupItemKind.ts';
import type { BackupSourceInput as _tallship_v1_BackupSourceInput, BackupSource as _tallship_v1_BackupSource } from '../../tallship/v1/BackupSource.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * One restic snapshot of a run, or the reason why there is none.
 */
export interface BackupItemInput {
  'kind'?: (_tallship_v1_BackupItemKindInput);
  /**
   * Unique in a run, and the same in every run, also after a move.
   */
  'name'?: (string);
  'nodeId'?: (string);
  'hostname'?: (string);
  /**
   * Empty if the item failed or was skipped.
   */
  'snapshotId'?: (string);
  'error'?: (string);
  /**
   * Why it is left out on purpose.
   */
  'skipped'?: (string);
  /**
   * The instant that the data is from.
   */
  'capturedAtMs'?: (number | string | Long);
  'bytes'?: (number | string | Long);
  /**
   * What the repository did not have yet, before compression.
   */
  'addedBytes'?: (number | string | Long);
  /**
   * `snapshot`, `freeze`, `unchanged` or `dump`.
   */
  'method'?: (string);
  'frozenMs'?: (number);
  /**
   * For data: one source. For a dump: the sources that it can be loaded into. Before version 4, the run has no files of them.
   */
  'sources'?: (_tallship_v1_BackupSourceInput)[];
  /**
   * The names of the services that use it. A dump has one.
   */
  'services'?: (string)[];
  'stacks'?: (string)[];
  /**
   * For a dump: the arguments of the command that reads it from its standard input.
   */
  'restoreCommand'?: (string)[];
  /**
   * For content: the digests of its manifests.
   */
  'digests'?: (string)[];
}

/**
 * One restic snapshot of a run, or the reason why there is none.
 */
export interface BackupItem {
  'kind': (_tallship_v1_BackupItemKind);
  /**
   * Unique in a run, and the same in every run, also after a move.
   */
  'name': (string);
  'nodeId': (string);
  'hostname': (string);
  /**
   * Empty if the item failed or was skipped.
   */
  'snapshotId': (string);
  'error': (string);
  /**
   * Why it is left out on purpose.
   */
  'skipped': (string);
  /**
   * The instant that the data is from.
   */
  'capturedAtMs': (number);
  'bytes': (number);
  /**
   * What the repository did not have yet, before compression.
   */
  'addedBytes': (number);
  /**
   * `snapshot`, `freeze`, `unchanged` or `dump`.
   */
  'method': (string);
  'frozenMs': (number);
  /**
   * For data: one source. For a dump: the sources that it can be loaded into. Before version 4, the run has no files of them.
   */
  'sources': (_tallship_v1_BackupSource)[];
  /**
   * The names of the services that use it. A dump has one.
   */
  'services': (string)[];
  'stacks': (string)[];
  /**
   * For a dump: the arguments of the command that reads it from its standard input.
   */
  'restoreCommand': (string)[];
  /**
   * For content: the digests of its manifests.
   */
  'digests': (string)[];
}
