import { isEmpty } from '../defined.ts';
import { zeroTime } from '../times.ts';

/** PURE: small things that all of Docker's JSON has in common. */

export function showTime(ms: number): string {
  return ms === 0 ? zeroTime : new Date(ms).toISOString();
}

/** What every stored thing begins with. */
export function showMeta(object: {
  readonly id: string;
  readonly version: number;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
}): object {
  return {
    ID: object.id,
    Version: { Index: object.version },
    CreatedAt: showTime(object.createdAtMs),
    UpdatedAt: showTime(object.updatedAtMs),
  };
}

/** Without the fields that Go's clients and servers leave out. */
export function omitEmpty(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}
