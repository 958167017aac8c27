import { createHash } from 'node:crypto';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { Problem } from '../../proto/gen/tallship/v1/Problem.ts';
import type { RootCause } from '../../proto/gen/tallship/v1/RootCause.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { clusterVersion, type Transaction } from '../store/index.ts';
import { asText, flapMs, levelOf, weightOf, type Description, type Verdict } from './check.ts';
import { audienceOf, enqueue, listeners, wants } from './message-queue.ts';

export const problemsMax = 1000;

/** A problem is announced with at most this many root causes, unless it becomes worse. */
const causesMax = 4;

/** The entry under which a problem is listed. */
export interface Root {
  readonly id: string;
  readonly cause: RootCause;
}

/** A health check's verdict that has held for long enough to be stored and notified. */
export interface Finding {
  /** The ID of the finding's `Problem` object. */
  readonly id: string;
  readonly kind: string;
  readonly verdict: Verdict;
  readonly sinceMs: number;
  readonly root?: Root | undefined;
}

/** The news that the entry of a stored problem has left the list, or has returned to it. */
export interface Listing {
  readonly id: string;
  readonly hasLeft: boolean;
  readonly returnedAtMs?: number;
}

export type FailingFinding = Finding & { readonly verdict: { readonly state: 'failing' } };

type Failing = FailingFinding['verdict'];

type Judgement = Pick<Finding, 'verdict' | 'root'>;

/** The ways in which a stored problem can be outdated, and what the message that ends it says for each. */
const endings = {
  repeated: { cause: 'it has happened again' },
  eased: { cause: 'only a risk remains' },
  worse: { cause: 'it has become worse', hasWorsened: true },
  newCause: { cause: 'its cause has changed', hasNewCause: true },
} as const;

/**
 * How a verdict differs from a stored problem, or undefined if that is still a fair description. Each level is announced once for each root
 * cause, so a problem that alternates between severities or causes soon sends nothing more.
 */
function changeOf(stored: Problem, verdict: Failing, root?: Root): keyof typeof endings | undefined {
  const { description, occurrence } = verdict;
  const [isRisk, wasRisk] = [description.isRisk === true, stored.start.isRisk === true];
  if (stored.occurrence !== (occurrence?.id ?? '')) return 'repeated';
  if (weightOf(description) <= (stored.acknowledgedWeight ?? -1)) return undefined;
  if (isRisk !== wasRisk) return isRisk ? 'eased' : 'worse';
  if (stored.acknowledgedWeight !== undefined) return 'worse';
  if (stored.announced === undefined) return undefined;
  const levels = Object.values(stored.announced.levels);
  const level = stored.announced.levels[root?.id ?? ''];
  if (levelOf(description) > (level ?? Math.max(...levels))) return 'worse';
  // A single event keeps the cause that it had, and a problem that is ending by itself is expected to outlast its cause.
  const canChange = !isRisk && occurrence === undefined && description.wait === undefined;
  return canChange && level === undefined && levels.length < causesMax ? 'newCause' : undefined;
}

export function isAcknowledged(stored: Problem | undefined, verdict: Failing): boolean {
  return stored?.acknowledgedWeight !== undefined && changeOf(stored, verdict) === undefined;
}

/** Whether the verdict differs from what the notification targets were last told. */
export function isNews(stored: Problem | undefined, { verdict, root }: Judgement): boolean {
  if (verdict.state === 'unknown') return false;
  if (verdict.state !== 'failing') return stored !== undefined;
  if (stored === undefined || changeOf(stored, verdict, root) !== undefined) return true;
  return verdict.occurrence?.end !== undefined && !stored.hasEnded;
}

/**
 * How long a change of the root cause must last to be announced, or 0 for other news. The loss of a cause must last longer, because a
 * consequence needs time to recover, and a new leader needs time to find the cause again.
 */
export function causeDelayMs(stored: Problem | undefined, { verdict, root }: Judgement): number {
  if (stored === undefined || verdict.state !== 'failing' || changeOf(stored, verdict, root) !== 'newCause') return 0;
  return root === undefined ? 2 * flapMs : flapMs;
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
    ...(stored?.announced !== undefined && { announced: stored.announced }),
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

function startOf(
  tx: Transaction,
  { id, kind, root }: Finding,
  description: Description,
  startedAtMs: number,
): Notification {
  const seed = JSON.stringify([tx.view.cluster()?.id, id, tx.view.version, tx.nowMs]);
  const problemId = createHash('sha256').update(seed).digest('hex').slice(0, 16);
  const { wait, ...text } = asText(description);
  const ofVersion5 = {
    ...(wait !== undefined && { wait }),
    ...(description.isRisk === true && { isRisk: true }),
    ...(root !== undefined && { causedBy: root.cause }),
  };
  const message = { ...text, problemId, event: 'started', kind, startedAtMs, atMs: tx.nowMs };
  return clusterVersion(tx.view) < 5 ? message : { ...message, ...ofVersion5 };
}

function record(tx: Transaction, finding: Finding, listeningSinceMs: number): Notification[] {
  const { id, verdict, sinceMs, root } = finding;
  const stored = tx.get('PROBLEM', id);
  if (verdict.state === 'unknown' || !isNews(stored, finding)) return [];
  const open = stored?.hasEnded === false ? [stored.start] : [];
  // A problem that has ended leaves nothing to wait for or to explain.
  const endOf = ({ wait: _wait, causedBy: _causedBy, ...start }: Notification, cause: string): Notification => ({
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
  const change = stored && changeOf(stored, verdict, root);
  if (stored !== undefined && change === undefined) {
    tx.patch('PROBLEM', id, { hasEnded: true });
    return open.map((start) => endOf(start, end ?? ''));
  }
  const { description } = verdict;
  const replaced = change === undefined ? [] : open.map((start) => ({ ...endOf(start, ''), ...endings[change] }));
  if (audienceOf(tx.view, description).length === 0) {
    if (stored !== undefined) tx.remove('PROBLEM', id);
    return replaced;
  }
  const start = startOf(tx, finding, description, startedAtMs);
  const earlier = change === 'worse' || change === 'newCause' ? stored?.announced?.levels : undefined;
  const kept = stored?.start.isRisk === true ? undefined : earlier;
  const announced = { levels: { ...kept, [root?.id ?? '']: levelOf(description) } };
  const ofVersion5 = clusterVersion(tx.view) >= 5 && { announced };
  tx.put('PROBLEM', { id, start, occurrence, hasEnded: end !== undefined, ...ofVersion5 });
  if (end === undefined) return [...replaced, start];
  // Send no messages about an event that is over and that began before any notification target existed.
  return startedAtMs < listeningSinceMs ? replaced : [...replaced, start, endOf(start, end)];
}
