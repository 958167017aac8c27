// @ts-nocheck
// Original file: protection.proto

import type { StandbyStatusInput as _tallship_v1_StandbyStatusInput, StandbyStatus as _tallship_v1_StandbyStatus } from '../../tallship/v1/StandbyStatus.ts';
import type { DataBackupInput as _tallship_v1_DataBackupInput, DataBackup as _tallship_v1_DataBackup } from '../../tallship/v1/DataBackup.ts';

/**
 * One node's copy of something that a service writes to.
 */
export interface DataStatusInput {
  'service'?: (string);
  /**
   * The volume name or host path, as in Volume.id.
   */
  'source'?: (string);
  /**
   * The path at which the service mounts the data.
   */
  'target'?: (string);
  'isAnonymous'?: (boolean);
  /**
   * The node that has the copy. This field and `hostname` are empty if no node has reported the data.
   */
  'nodeId'?: (string);
  'hostname'?: (string);
  /**
   * The standby copy with the newest data.
   */
  'newestCopy'?: (_tallship_v1_StandbyStatusInput);
  'newestBackup'?: (_tallship_v1_DataBackupInput);
  /**
   * Why backups leave this data out. Empty if they include it.
   */
  'exclusion'?: (string);
  /**
   * The reasons why this data has less protection than was asked for.
   */
  'problems'?: (string)[];
  /**
   * Where nodes keep other data of this volume, which no service uses.
   */
  'otherData'?: (string)[];
  /**
   * For an anonymous volume: the replica that it belongs to.
   */
  'slot'?: (number);
  /**
   * If the copy's node is down or was removed, the first of `problems` without the advice on restoring or giving up the data.
   */
  'fact'?: (string);
}

/**
 * One node's copy of something that a service writes to.
 */
export interface DataStatus {
  'service': (string);
  /**
   * The volume name or host path, as in Volume.id.
   */
  'source': (string);
  /**
   * The path at which the service mounts the data.
   */
  'target': (string);
  'isAnonymous': (boolean);
  /**
   * The node that has the copy. This field and `hostname` are empty if no node has reported the data.
   */
  'nodeId': (string);
  'hostname': (string);
  /**
   * The standby copy with the newest data.
   */
  'newestCopy'?: (_tallship_v1_StandbyStatus);
  'newestBackup'?: (_tallship_v1_DataBackup);
  /**
   * Why backups leave this data out. Empty if they include it.
   */
  'exclusion': (string);
  /**
   * The reasons why this data has less protection than was asked for.
   */
  'problems': (string)[];
  /**
   * Where nodes keep other data of this volume, which no service uses.
   */
  'otherData': (string)[];
  /**
   * For an anonymous volume: the replica that it belongs to.
   */
  'slot': (number);
  /**
   * If the copy's node is down or was removed, the first of `problems` without the advice on restoring or giving up the data.
   */
  'fact'?: (string);
}
