// @ts-nocheck
// Original file: backups.proto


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
}
