import type { ServiceMode } from '../gen/tallship/v1/ServiceMode.ts';

/** Docker's words. */
export const serviceModes = {
  replicated: 'REPLICATED',
  global: 'GLOBAL',
  'replicated-job': 'REPLICATED_JOB',
  'global-job': 'GLOBAL_JOB',
} as const;

/** Has one task on every eligible node, not a number of replicas. */
export function isGlobal(mode: ServiceMode): boolean {
  return mode === 'GLOBAL' || mode === 'GLOBAL_JOB';
}

/** Its tasks are to end well, not to run forever. */
export function isJob(mode: ServiceMode): boolean {
  return mode === 'REPLICATED_JOB' || mode === 'GLOBAL_JOB';
}

/**
 * Label of a service that says when its job runs, so that every client and every Compose file can set it: as in
 * crontab(5), also with seconds before the minutes, and with `CRON_TZ=Europe/Berlin` in front for another zone than
 * UTC.
 */
export const scheduleLabel = 'tallship.schedule';
