// @ts-nocheck
// Original file: volumes.proto

export const DatabaseKind = {
  /**
   * A file that several processes can share, such as SQLite's.
   */
  DATABASE_EMBEDDED: 'DATABASE_EMBEDDED',
  /**
   * The data directory of one server, such as PostgreSQL.
   */
  DATABASE_SERVER: 'DATABASE_SERVER',
} as const;

export type DatabaseKindInput =
  /**
   * A file that several processes can share, such as SQLite's.
   */
  | 'DATABASE_EMBEDDED'
  | 0
  /**
   * The data directory of one server, such as PostgreSQL.
   */
  | 'DATABASE_SERVER'
  | 1

export type DatabaseKind = typeof DatabaseKind[keyof typeof DatabaseKind]
