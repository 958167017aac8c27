// @ts-nocheck
// Original file: specs.proto


export interface JobScheduleInput {
  /**
   * A cron expression.
   */
  'pattern'?: (string);
  'timezone'?: (string);
}

export interface JobSchedule {
  /**
   * A cron expression.
   */
  'pattern': (string);
  'timezone': (string);
}
