import type { Health } from '../api.ts';

interface Rated {
  readonly health: Health;
}

const severity: Readonly<Record<Health, number>> = { ok: 0, unknown: 1, degraded: 2, failed: 3 };

export function isFaulty({ health }: Rated): boolean {
  return severity[health] >= severity.degraded;
}

/** Takes the check mark from a state. */
export function unchecked<T extends Rated>(state: T, isDoubted: boolean): T {
  return isDoubted && state.health === 'ok' ? { ...state, health: 'unknown' } : state;
}

export function worstFirst<T extends Rated>(items: readonly T[]): T[] {
  return items.toSorted((a, b) => severity[b.health] - severity[a.health]);
}

export function worstHealth(items: readonly Rated[]): Health {
  return worstFirst(items)[0]?.health ?? 'unknown';
}
