import type { Job } from '../api.ts';
import { duration, minuteTime } from './text.ts';

/** Describes a job's last run, such as `failed Dec 30 03:00`. The time is that of its start. */
export function describeLastRun({ last }: Job): string {
  if (last === undefined) return 'not run yet';
  return `${last.state === 'running' ? 'runs since' : last.state} ${minuteTime(last.startedAtMs)}`;
}

export function describeNextRun({ nextAtMs }: Job): string {
  return nextAtMs === undefined ? '' : `next ${minuteTime(nextAtMs)}`;
}

export function jobFacts(job: Job): Record<string, string> {
  const { last, nextAtMs, schedule = '' } = job;
  const took = last?.endedAtMs === undefined ? '' : `, after ${duration(last.endedAtMs - last.startedAtMs)}`;
  return {
    'Last run': describeLastRun(job) + took,
    'Next run': nextAtMs === undefined ? '' : minuteTime(nextAtMs),
    Schedule: schedule,
  };
}
