import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { Node } from '../../proto/model/index.ts';
import type { ChangeEvent, View } from '../store/index.ts';

export type Description = Pick<Notification, 'object' | 'title' | 'cause' | 'command'>;

/** What is known about one subject now. */
export type Verdict = (
  | {
      readonly state: 'failing';
      readonly description: Description;
      /** Replaces the check's delay. */
      readonly delayMs?: number;
      /** For a single event. `end` is set once its consequences are over, which may be before anyone has seen it. */
      readonly occurrence?: { readonly id: string; readonly atMs: number; readonly end: string | undefined };
    }
  /** `removed` is certain, so it takes effect without a delay. */
  | { readonly state: 'ok' | 'removed'; readonly cause: string }
  /** Neither starts nor ends a problem. */
  | { readonly state: 'unknown' }
) & {
  /** When time alone may change the verdict. */
  readonly expiresAtMs?: number;
};

export const unknown: Verdict = { state: 'unknown' };

/** Detects one kind of problem. A subject is the ID of something that can have it. */
export interface Check {
  readonly kind: string;
  /** How long a verdict must hold to start or end a problem. Default: not at all. */
  readonly delayMs?: (view: View, state: 'failing' | 'ok') => number;
  /** Read once per term. */
  readonly subjects: (view: View) => readonly string[];
  /** The subjects whose verdict a change can affect. */
  readonly affected: (event: ChangeEvent, view: View) => readonly string[];
  readonly judge: (view: View, subject: string, context: { nowMs: number; isOpen: boolean }) => Verdict;
}

export const flapMs = 30_000;

/** Outlasts the time for which a new leader takes every node to be up, which is a multiple of the heartbeat period. */
export function nodeFlapMs(view: View): number {
  return Math.max(flapMs, 10 * (view.cluster()?.spec.heartbeatPeriodMs ?? 0));
}

export function nameOf({ id, description }: Node): string {
  return description.hostname || id;
}

/** A command line that is safe to paste, whatever the names in it are. */
export function tsctl(...words: readonly string[]): string {
  const quote = (word: string): string => (/^[\w.:/=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
  return ['tsctl', ...words.map(quote)].join(' ');
}

export function timeText(atMs: number): string {
  return new Date(atMs).toISOString().replace(/\.\d+/, '');
}

/** `45s`, `3m 20s` or `26h 5m`. */
export function durationText(durationMs: number): string {
  const seconds = Math.max(0, Math.round(durationMs / 1000));
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  return minutes < 60 ? `${minutes}m ${seconds % 60}s` : `${Math.floor(minutes / 60)}h ${minutes % 60}m`;
}
