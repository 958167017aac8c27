// @ts-nocheck
// Original file: backups.proto

import type { AnonymousMountInput as _tallship_v1_AnonymousMountInput, AnonymousMount as _tallship_v1_AnonymousMount } from '../../tallship/v1/AnonymousMount.ts';

/**
 * One copy of a volume or bind directory.
 */
export interface BackupSourceInput {
  /**
   * As in Volume.id.
   */
  'source'?: (string);
  /**
   * See CopyMark.slot. 0 also for the only copy of a volume that no service uses.
   */
  'slot'?: (number);
  'isFile'?: (boolean);
  'isAnonymous'?: (boolean);
  'labels'?: ({[key: string]: string});
  /**
   * The volume's driver options.
   */
  'options'?: ({[key: string]: string});
  /**
   * Tells a volume from an earlier one of the same name.
   */
  'createdAt'?: (string);
  /**
   * Where a service mounted this anonymous volume.
   */
  'anonymous'?: (_tallship_v1_AnonymousMountInput);
}

/**
 * One copy of a volume or bind directory.
 */
export interface BackupSource {
  /**
   * As in Volume.id.
   */
  'source': (string);
  /**
   * See CopyMark.slot. 0 also for the only copy of a volume that no service uses.
   */
  'slot'?: (number);
  'isFile': (boolean);
  'isAnonymous': (boolean);
  'labels': ({[key: string]: string});
  /**
   * The volume's driver options.
   */
  'options': ({[key: string]: string});
  /**
   * Tells a volume from an earlier one of the same name.
   */
  'createdAt': (string);
  /**
   * Where a service mounted this anonymous volume.
   */
  'anonymous'?: (_tallship_v1_AnonymousMount);
}
