/** The schedules of verifications and rehearsals. */
import type { BackupCheckSchedule } from '../../proto/gen/tallship/v1/BackupCheckSchedule.ts';
import { timeAfter } from '../orchestrator/jobs/schedule.ts';

/** A time that is further ahead than this, and than the schedule's next time, was set while the clock was wrong. */
const aheadMsMax = 32 * 24 * 3_600_000;

export function scheduleAfter(cron: string, nowMs: number): BackupCheckSchedule {
  return { cron, nextAtMs: timeAfter({ pattern: cron, timezone: 'UTC' }, nowMs) ?? 0 };
}

/** A check whose time was set by a wrong clock is due too, because carrying it out corrects the time. */
export function isCheckDue(schedule: BackupCheckSchedule | undefined, nowMs: number): boolean {
  if (schedule === undefined || schedule.nextAtMs === 0) return false;
  const { cron, nextAtMs } = schedule;
  return nextAtMs <= nowMs || (nextAtMs > nowMs + aheadMsMax && nextAtMs > scheduleAfter(cron, nowMs).nextAtMs);
}
