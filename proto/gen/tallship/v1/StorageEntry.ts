// @ts-nocheck
// Original file: volumes.proto

import type { StorageStateInput as _tallship_v1_StorageStateInput, StorageState as _tallship_v1_StorageState } from '../../tallship/v1/StorageState.ts';
import type { DatabaseKindInput as _tallship_v1_DatabaseKindInput, DatabaseKind as _tallship_v1_DatabaseKind } from '../../tallship/v1/DatabaseKind.ts';
import type { CopyMarkInput as _tallship_v1_CopyMarkInput, CopyMark as _tallship_v1_CopyMark } from '../../tallship/v1/CopyMark.ts';
import type { AnonymousMountInput as _tallship_v1_AnonymousMountInput, AnonymousMount as _tallship_v1_AnonymousMount } from '../../tallship/v1/AnonymousMount.ts';
import type { VolumeLabelsInput as _tallship_v1_VolumeLabelsInput, VolumeLabels as _tallship_v1_VolumeLabels } from '../../tallship/v1/VolumeLabels.ts';
import type { SlotMountInput as _tallship_v1_SlotMountInput, SlotMount as _tallship_v1_SlotMount } from '../../tallship/v1/SlotMount.ts';

export interface StorageEntryInput {
  'source'?: (string);
  'state'?: (_tallship_v1_StorageStateInput);
  /**
   * The kind of database, if the source holds one, or did before it went missing.
   */
  'database'?: (_tallship_v1_DatabaseKindInput);
  'mark'?: (_tallship_v1_CopyMarkInput);
  /**
   * True if a container was using the source at the time of the report. A change of only this field causes no new report.
   */
  'isInUse'?: (boolean);
  /**
   * Where a service mounts the volume. It is set for an anonymous volume that holds a database, because such a volume outlives its service.
   */
  'anonymous'?: (_tallship_v1_AnonymousMountInput);
  /**
   * The volume's `tallship.access` label.
   */
  'access'?: (string);
  /**
   * The labels for replication and backup that the volume was created with.
   */
  'labels'?: (_tallship_v1_VolumeLabelsInput);
  /**
   * The slot and path at which the volume is mounted. It is set for every anonymous volume that the node passes from one task of a slot to
   * the next.
   */
  'slotMount'?: (_tallship_v1_SlotMountInput);
  /**
   * True if the volume keeps earlier data of another volume, and no container uses it. Also true for a directory that was set aside, until
   * a task mounts it.
   */
  'isSetAside'?: (boolean);
  /**
   * The stack that created the volume.
   */
  'stack'?: (string);
  /**
   * The volume or directory whose earlier data this one keeps.
   */
  'keptFrom'?: (string);
  /**
   * True for a host path that had, or may have had, its files before the cluster used it. No advice may lead to its deletion.
   */
  'isFound'?: (boolean);
  /**
   * True for a project's data directory or file that has exactly the files which deploys have put there, whatever their owners and times.
   */
  'isUnchanged'?: (boolean);
  /**
   * True for a volume in the storage pool, where it stays after its replication is turned off.
   */
  'isPooled'?: (boolean);
}

export interface StorageEntry {
  'source': (string);
  'state': (_tallship_v1_StorageState);
  /**
   * The kind of database, if the source holds one, or did before it went missing.
   */
  'database'?: (_tallship_v1_DatabaseKind);
  'mark'?: (_tallship_v1_CopyMark);
  /**
   * True if a container was using the source at the time of the report. A change of only this field causes no new report.
   */
  'isInUse'?: (boolean);
  /**
   * Where a service mounts the volume. It is set for an anonymous volume that holds a database, because such a volume outlives its service.
   */
  'anonymous'?: (_tallship_v1_AnonymousMount);
  /**
   * The volume's `tallship.access` label.
   */
  'access'?: (string);
  /**
   * The labels for replication and backup that the volume was created with.
   */
  'labels'?: (_tallship_v1_VolumeLabels);
  /**
   * The slot and path at which the volume is mounted. It is set for every anonymous volume that the node passes from one task of a slot to
   * the next.
   */
  'slotMount'?: (_tallship_v1_SlotMount);
  /**
   * True if the volume keeps earlier data of another volume, and no container uses it. Also true for a directory that was set aside, until
   * a task mounts it.
   */
  'isSetAside'?: (boolean);
  /**
   * The stack that created the volume.
   */
  'stack'?: (string);
  /**
   * The volume or directory whose earlier data this one keeps.
   */
  'keptFrom'?: (string);
  /**
   * True for a host path that had, or may have had, its files before the cluster used it. No advice may lead to its deletion.
   */
  'isFound'?: (boolean);
  /**
   * True for a project's data directory or file that has exactly the files which deploys have put there, whatever their owners and times.
   */
  'isUnchanged'?: (boolean);
  /**
   * True for a volume in the storage pool, where it stays after its replication is turned off.
   */
  'isPooled'?: (boolean);
}
