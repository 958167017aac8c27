// @ts-nocheck
// Original file: kept.proto

export const KeptForm = {
  /**
   * A copy that no container can mount, and that its node deletes when it needs the space.
   */
  KEPT_CHECKPOINT: 'KEPT_CHECKPOINT',
  /**
   * The original, under another name.
   */
  KEPT_SET_ASIDE: 'KEPT_SET_ASIDE',
  /**
   * The original, under its own name, while a copy on another node has become the current one.
   */
  KEPT_STALE: 'KEPT_STALE',
  /**
   * The original, under its own name, which its services no longer mount.
   */
  KEPT_UNMOUNTED: 'KEPT_UNMOUNTED',
  /**
   * An anonymous volume on a node that its slot has left. The slot uses it again if it returns there.
   */
  KEPT_LEFT_BEHIND: 'KEPT_LEFT_BEHIND',
} as const;

export type KeptFormInput =
  /**
   * A copy that no container can mount, and that its node deletes when it needs the space.
   */
  | 'KEPT_CHECKPOINT'
  | 0
  /**
   * The original, under another name.
   */
  | 'KEPT_SET_ASIDE'
  | 1
  /**
   * The original, under its own name, while a copy on another node has become the current one.
   */
  | 'KEPT_STALE'
  | 2
  /**
   * The original, under its own name, which its services no longer mount.
   */
  | 'KEPT_UNMOUNTED'
  | 3
  /**
   * An anonymous volume on a node that its slot has left. The slot uses it again if it returns there.
   */
  | 'KEPT_LEFT_BEHIND'
  | 4

export type KeptForm = typeof KeptForm[keyof typeof KeptForm]
