// @ts-nocheck
// Original file: backups.proto


/**
 * How many runs to keep: the newest ones, and the newest of each hour, day, week, month and year in UTC.
 */
export interface BackupRetentionInput {
  'last'?: (number);
  'hourly'?: (number);
  'daily'?: (number);
  'weekly'?: (number);
  'monthly'?: (number);
  'yearly'?: (number);
}

/**
 * How many runs to keep: the newest ones, and the newest of each hour, day, week, month and year in UTC.
 */
export interface BackupRetention {
  'last': (number);
  'hourly': (number);
  'daily': (number);
  'weekly': (number);
  'monthly': (number);
  'yearly': (number);
}
