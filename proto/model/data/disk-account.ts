/** The value of `type` with which `GET /system/df` returns `{ Disks: DiskAccount[] }`. An older agent returns an empty object. */
export const diskAccountType = 'tallship-disks';

/** A file system that holds some of a node's data, and what its space is used for. */
export interface DiskAccount {
  readonly MountPoint: string;
  readonly UsedBytes: number;
  /** The free space, without the blocks that are reserved for root. */
  readonly FreeBytes: number;
  /** Tallship's files on this file system. No file is in two parts, and the rest of `UsedBytes` belongs to other files. */
  readonly Parts: readonly { readonly Name: string; readonly Path: string; readonly Bytes: number }[];
}
