import { timeAfter } from '../../../proto/base/cron.ts';
import type { ServiceSpec } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { isJob, optionsOf, scheduleLabel } from '../../../proto/model/index.ts';

export { timeAfter };

export function problemsOfSchedule(spec: ServiceSpec, nowMs: number): string[] {
  const { schedule } = optionsOf(spec);
  if (schedule === undefined) return [];
  if (!isJob(spec.mode))
    return [`${scheduleLabel}: service ${spec.name} is not a job; use mode replicated-job or global-job`];
  const text = spec.labels[scheduleLabel];
  if (!isTimeZone(schedule.timezone))
    return [`${scheduleLabel}: unknown time zone "${schedule.timezone}"; use a name such as Europe/Berlin or UTC`];
  try {
    return timeAfter(schedule, nowMs) === undefined ? [`${scheduleLabel}: "${text}" never matches a date`] : [];
  } catch (error) {
    return [
      `${scheduleLabel}: "${text}" is not a cron expression such as "0 3 * * *" (${error instanceof Error ? error.message.replace(/^Cron\w*: /, '') : 'unreadable'})`,
    ];
  }
}

function isTimeZone(timeZone: string): boolean {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone !== '';
  } catch {
    return false;
  }
}
