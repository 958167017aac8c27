// @ts-nocheck
// Original file: notifications.proto


export interface AffectedObjectsInput {
  /**
   * The stacks whose own lists have the entry.
   */
  'stacks'?: (string)[];
  /**
   * For an entry about nodes, the services that have tasks there. For an entry about a disk, only the services that write to that disk.
   */
  'serviceIds'?: (string)[];
  /**
   * The volumes and bind directories of a failed move or restore, or those that have a copy on the entry's disk.
   */
  'volumes'?: (string)[];
}

export interface AffectedObjects {
  /**
   * The stacks whose own lists have the entry.
   */
  'stacks': (string)[];
  /**
   * For an entry about nodes, the services that have tasks there. For an entry about a disk, only the services that write to that disk.
   */
  'serviceIds': (string)[];
  /**
   * The volumes and bind directories of a failed move or restore, or those that have a copy on the entry's disk.
   */
  'volumes': (string)[];
}
