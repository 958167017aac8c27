import type { AuditEntry } from '../../../proto/gen/tallship/v1/AuditEntry.ts';

/** Refusals and failures have their own limit, so that they displace no successful action. */
export const entriesMax = { ok: 10_000, other: 2000 };

/** The entries to remove, given all of them in the order of time. */
export function surplusEntries(entries: readonly AuditEntry[], keptSinceMs: number): AuditEntry[] {
  const current = entries.filter(({ atMs }) => atMs >= keptSinceMs);
  const { ok = [], other = [] } = Object.groupBy(current, ({ outcome }) => (outcome === 'ok' ? 'ok' : 'other'));
  return [
    ...entries.filter(({ atMs }) => atMs < keptSinceMs),
    ...beyond(ok, entriesMax.ok),
    ...beyond(other, entriesMax.other),
  ];
}

/** The actors with the most entries lose their oldest, so that one actor cannot erase the others' history. */
function beyond(entries: readonly AuditEntry[], countMax: number): AuditEntry[] {
  if (entries.length <= countMax) return [];
  const byActor = [...Map.groupBy(entries, ({ actor }) => actor).values()];
  return byActor
    .flatMap((own) => own.map((entry, at) => ({ entry, newerCount: own.length - at - 1 })))
    .toSorted((a, b) => b.newerCount - a.newerCount || a.entry.atMs - b.entry.atMs)
    .slice(0, entries.length - countMax)
    .map(({ entry }) => entry);
}
