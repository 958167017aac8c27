import { Cron } from 'croner';

/** A cron schedule's first time after `afterMs`; undefined when there is none. Throws for an invalid schedule. */
export function timeAfter(
  { pattern, timezone }: { readonly pattern: string; readonly timezone: string },
  afterMs: number,
): number | undefined {
  return new Cron(pattern, { timezone }).nextRun(new Date(afterMs))?.getTime();
}
