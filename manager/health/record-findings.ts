import { createHash } from 'node:crypto';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { clusterVersion, type Transaction } from '../store/index.ts';
import { asText, severityOf, weightOf, type Description, type Verdict } from './check.ts';
import { audienceOf, enqueue, listeners, wants } from './message-queue.ts';

export const problemsMax = 1000;

/** A health check's verdict that has held for long enough to be stored and notified. */
export interface Finding {
  /** The ID of the finding's `Problem` object. */
  readonly id: string;
  readonly kind: string;
  readonly verdict: Verdict;
  readonly sinceMs: number;
}

/** The news that the entry of a stored problem has left the list, or has returned to it. */
export interface Listing {
  readonly id: string;
  readonly hasLeft: boolean;
  readonly returnedAtMs?: number;
}

export type FailingFinding = Finding & { readonly verdict: { readonly state: 'failing' } };

type Failing = FailingFinding['verdict'];

/**
 * Whether a stored problem is about the same event as a verdict, and is still a fair description of it. A problem that was announced as
 * critical stays so until it ends, so that one which alternates between two severities is announced again only once.
 */
function isSame(stored: Problem, { description, occurrence }: Failing): boolean {
  if (stored.occurrence !== (occurrence?.id ?? '')) return false;
  if (stored.acknowledgedWeight !== undefined) return weightOf(description) <= stored.acknowledgedWeight;
  if (stored.wasCritical === false && severityOf(description) === 'critical') return false;
  return (stored.start.isRisk === true) === (description.isRisk === true);
}

export function isAcknowledged(stored: Problem | undefined, verdict: Failing): boolean {
  return stored?.acknowledgedWeight !== undefined && isSame(stored, verdict);
}

/** Whether the verdict differs from what the notification targets were last told. */
export function isNews(stored: Problem | undefined, verdict: Verdict): boolean {
  if (verdict.state === 'unknown') return false;
  if (verdict.state !== 'failing') return stored !== undefined;
  return (
    stored === undefined || !isSame(stored, verdict) || (verdict.occurrence?.end !== undefined && !stored.hasEnded)
  );
}

/** Stores the problems and queues their messages in one transaction, so each is queued once, whichever manager leads. */
export function recordFindings(tx: Transaction, findings: readonly Finding[]): void {
  const targets = listeners(tx.view);
  const listeningSinceMs = Math.min(...targets.map(({ createdAtMs }) => createdAtMs));
  const messages = findings.flatMap((finding) => record(tx, finding, listeningSinceMs));
  for (const target of targets) {
    const wanted = messages.filter((message) => wants(target.spec, message));
    tx.patch('NOTIFY_TARGET', target.id, enqueue(target, wanted));
  }
}

/** Stores which entries have left the list or returned. That sends no message. */
export function recordListings(tx: Transaction, listings: readonly Listing[]): void {
  for (const { id, ...fields } of listings) if (tx.get('PROBLEM', id) !== undefined) tx.patch('PROBLEM', id, fields);
}

/** Stores or withdraws the acknowledgement of a listed entry. It is stored with the problem, so that it ends when the problem does. */
export function acknowledge(tx: Transaction, finding: FailingFinding, { undo }: { undo: boolean }): void {
  if (clusterVersion(tx.view) < 5)
    throw new AppError('unsupported', 'the managers are too old to store an acknowledgement; upgrade all of them');
  const { id, verdict, sinceMs } = finding;
  const stored = tx.get('PROBLEM', id);
  const kept = {
    ...(stored?.returnedAtMs !== undefined && { returnedAtMs: stored.returnedAtMs }),
    ...(stored?.wasCritical !== undefined && { wasCritical: stored.wasCritical }),
  };
  if (undo) {
    if (stored?.acknowledgedWeight === undefined) return;
    // Forget a problem whose start was never announced, so that the targets are told of it.
    if (stored.hasEnded) tx.remove('PROBLEM', id);
    else tx.put('PROBLEM', { id, start: stored.start, occurrence: stored.occurrence, hasEnded: false, ...kept });
    return;
  }
  const start = stored?.start ?? startOf(tx, finding, verdict.description, sinceMs);
  const [occurrence, hasEnded] = [verdict.occurrence?.id ?? '', stored?.hasEnded ?? true];
  tx.put('PROBLEM', { id, start, occurrence, hasEnded, acknowledgedWeight: weightOf(verdict.description), ...kept });
}

function startOf(tx: Transaction, { id, kind }: Finding, description: Description, startedAtMs: number): Notification {
  const seed = JSON.stringify([tx.view.cluster()?.id, id, tx.view.version, tx.nowMs]);
  const problemId = createHash('sha256').update(seed).digest('hex').slice(0, 16);
  const { wait, ...text } = asText(description);
  const ofVersion5 = { ...(wait !== undefined && { wait }), ...(description.isRisk === true && { isRisk: true }) };
  const message = { ...text, problemId, event: 'started', kind, startedAtMs, atMs: tx.nowMs };
  return clusterVersion(tx.view) < 5 ? message : { ...message, ...ofVersion5 };
}

function record(tx: Transaction, finding: Finding, listeningSinceMs: number): Notification[] {
  const { id, verdict, sinceMs } = finding;
  const stored = tx.get('PROBLEM', id);
  if (verdict.state === 'unknown' || !isNews(stored, verdict)) return [];
  const open = stored?.hasEnded === false ? [stored.start] : [];
  // A problem that has ended leaves nothing to wait for.
  const endOf = ({ wait: _wait, ...start }: Notification, cause: string): Notification => ({
    ...start,
    event: 'ended',
    cause,
    atMs: tx.nowMs,
  });
  if (verdict.state !== 'failing') {
    tx.remove('PROBLEM', id);
    return open.map((start) => endOf(start, verdict.cause));
  }
  const { id: occurrence = '', atMs: startedAtMs = sinceMs, end } = verdict.occurrence ?? {};
  if (stored !== undefined && isSame(stored, verdict)) {
    tx.patch('PROBLEM', id, { hasEnded: true });
    return open.map((start) => endOf(start, end ?? ''));
  }
  const { description } = verdict;
  const replaced = open.map((previous) => {
    if (stored?.occurrence !== occurrence) return endOf(previous, 'it has happened again');
    if (description.isRisk === true && previous.isRisk !== true) return endOf(previous, 'only a risk remains');
    return { ...endOf(previous, 'it has become worse'), hasWorsened: true };
  });
  if (audienceOf(tx.view, description).length === 0) {
    if (stored !== undefined) tx.remove('PROBLEM', id);
    return replaced;
  }
  const start = startOf(tx, finding, description, startedAtMs);
  const severity = clusterVersion(tx.view) >= 5 && { wasCritical: severityOf(description) === 'critical' };
  tx.put('PROBLEM', { id, start, occurrence, hasEnded: end !== undefined, ...severity });
  if (end === undefined) return [...replaced, start];
  // Send no messages about an event that is over and that began before any notification target existed.
  return startedAtMs < listeningSinceMs ? replaced : [...replaced, start, endOf(start, end)];
}
