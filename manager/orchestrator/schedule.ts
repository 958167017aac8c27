import { Cron } from 'croner';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isJob, scheduleLabel } from '../../proto/model/index.ts';

export function scheduleOf({ labels }: Pick<ServiceSpec, 'labels'>): string | undefined {
  return labels[scheduleLabel];
}

/** The schedule's first time after another one, both in milliseconds; undefined when there is none. Throws for what is no schedule. */
export function timeAfter(schedule: string, afterMs: number): number | undefined {
  const [, timezone = 'UTC', pattern = schedule] = /^CRON_TZ=(\S+)\s+(.+)$/.exec(schedule) ?? [];
  return new Cron(pattern, { timezone }).nextRun(new Date(afterMs))?.getTime();
}

export function problemsOfSchedule(spec: ServiceSpec, nowMs: number): string[] {
  const schedule = scheduleOf(spec);
  if (schedule === undefined) return [];
  if (!isJob(spec.mode))
    return [`${scheduleLabel}: service ${spec.name} is not a job; use mode replicated-job or global-job`];
  try {
    return timeAfter(schedule, nowMs) === undefined ? [`${scheduleLabel}: "${schedule}" never matches a date`] : [];
  } catch (error) {
    return [
      `${scheduleLabel}: "${schedule}" is not a cron expression such as "0 3 * * *" (${error instanceof Error ? error.message : 'unreadable'})`,
    ];
  }
}
