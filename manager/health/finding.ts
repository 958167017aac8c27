import type { Verdict } from './check.ts';

/** A health check's verdict on one subject. */
export interface Finding {
  /** The ID of the finding's `Problem` object. */
  readonly id: string;
  readonly kind: string;
  readonly verdict: Verdict;
  readonly sinceMs: number;
  /** Set if the entry has a cause or consequences. */
  readonly tree?: Tree | undefined;
}

export type FailingFinding = Finding & { readonly verdict: { readonly state: 'failing' } };

/** A root cause, and the listed entries that stand under it. */
export interface Tree {
  readonly root: FailingFinding;
  readonly effects: readonly FailingFinding[];
}
