import { oneLine } from '../../proto/base/text/one-line.ts';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import type { RootCause } from '../../proto/gen/tallship/v1/RootCause.ts';
import type { RequestEvidence } from '../../proto/gen/tallship/v1/RequestEvidence.ts';
import type { RouteFaultKind } from '../../proto/gen/tallship/v1/RouteFaultKind.ts';
import { commandOf, type Remedy } from '../../proto/model/health/remedy.ts';
import type { NodeReport } from '../../proto/model/health/telemetry.ts';
import type { Node } from '../../proto/model/index.ts';
import type { ChangeEvent, Transaction, View } from '../store/index.ts';
import type { Disk } from './disks.ts';
import type { ProblemKind } from './kinds.ts';
import type { Need } from './needs.ts';
import type { Incident } from './request-incident.ts';

export { tsctl } from '../../proto/base/text/command-line.ts';
export { commandOf, suggest, suggestOn, type Remedy } from '../../proto/model/health/remedy.ts';
export { need, type Need } from './needs.ts';

type Text = Pick<Notification, 'object' | 'title' | 'cause' | 'wait'>;

/**
 * What a check says about a failing subject. `remedy` is the command that repairs the fault, or else the one that shows its cause, with
 * every name filled in. If the cluster repairs the fault by itself, `wait` says what it is doing, and `remedy` shows the progress.
 */
export interface Description extends Text {
  readonly remedy: Remedy;
  /** Whether something is down. */
  readonly isCritical?: boolean;
  /** Whether nothing is harmed yet, but time or one failure will do it. A risk leaves the exit code of `tsctl status` at 0. */
  readonly isRisk?: boolean;
  /** Whether a warning is not known to harm a visitor, although other warnings of the same check are. */
  readonly isHarmless?: boolean;
  /**
   * How bad the fault is, from 0 to 999, in steps that are worth a new message. An acknowledged entry returns when its grade or its
   * severity rises.
   */
  readonly grade?: number;
  /**
   * The objects whose failure would explain this one, most likely first. The entry is shown under a listed entry about one of them. Name only
   * what the failing thing is known to use, such as the node of a failing task, and never every object that might be the reason.
   */
  readonly needs?: readonly Need[];
  /** The stack that the problem belongs to. The default is the stack of the services in `serviceIds`. */
  readonly stack?: string;
  /** Set if each stack has its own share of the fault. It returns the entry for a stack's list, or undefined if the stack is not affected. */
  readonly forStack?: (view: View, stack: string) => Description | undefined;
  readonly serviceIds?: readonly string[];
  /** The names of the services in the texts that may be another stack's, besides those of `dependencyIds`. Some readers may not see them. */
  readonly mentions?: readonly string[];
  readonly nodeIds?: readonly string[];
  /** The volumes of an entry that may be about several, so that `object` cannot name them. */
  readonly volumes?: readonly string[];
  /** Set if the entry is about a disk of a node. The entry concerns only the stacks whose tasks write to that disk. */
  readonly disk?: Disk & { readonly isFull: boolean };
  /**
   * Set if the application itself fails: the IDs of the services that it depends on, directly or not, nearest first. The entry is shown under
   * a full disk that it writes to, and under a recent problem of one of them or of its disks.
   */
  readonly dependencyIds?: readonly string[];
  /** The kind of fault that the proxies report for a service's routes. */
  readonly routeFault?: RouteFaultKind | undefined;
  /** The services whose views show an entry that blames none of them, such as those whose data a backup has failed to save. */
  readonly affectedServiceIds?: readonly string[];
  /** Whether the host of a node that is down still answers. */
  readonly isHostUp?: boolean;
  /** The names of the checks of `doctor` that the node's own agent found to fail. */
  readonly failedChecks?: readonly string[];
  /**
   * The failing parts that the title names, such as routes. It is set if the subject has parts that can start to fail at different times.
   */
  readonly parts?: readonly string[];
  /** When the fault began, if the store records that. The default is the time at which a leader first saw the fault. */
  readonly sinceMs?: number;
  /**
   * Set if the application itself fails: the ID of the task, or else of the service, whose log probably has the cause. `tsctl` quotes a line
   * of that log.
   */
  readonly logSource?: string;
  /** The tasks that show the fault. If `logSource` is a service, the line is quoted from these tasks. */
  readonly suspectTaskIds?: readonly string[];
  /** Set if the new tasks of a running update have most of the failed requests, and do worse than the old ones. */
  readonly updateDoubt?: RequestEvidence;
  /** Whether the application is slow or does not answer, as it is while it waits for another service. */
  readonly isWaiting?: boolean;
  /** Whether the proxies get no response, which their links to the tasks can cause as well as the application. */
  readonly isUnanswered?: boolean | undefined;
  /** For an application that hangs, and so seldom logs anything: the command that replaces `service logs` if no dependency is the cause. */
  readonly insteadOfLog?: Remedy;
}

/** A health check's current result for one subject, such as a node or a service. */
export type Verdict = (
  | {
      readonly state: 'failing';
      readonly description: Description;
      /** `delayMs` and `listDelayMs` override the check's own delays for this verdict. */
      readonly delayMs?: number;
      readonly listDelayMs?: number;
      /** Set if the fault no longer shows, and the entry stays only in case it returns. Such a verdict starts no alert. */
      readonly hasStopped?: boolean;
      /** The requests that showed the fault, by which the check judges the later ones. */
      readonly incident?: Incident;
      /**
       * Set if the problem is a single event, such as a failed move. `end` is set once its consequences are over, which may be before
       * anyone has seen it.
       */
      readonly occurrence?: { readonly id: string; readonly atMs: number; readonly end: string | undefined };
    }
  /**
   * The subject is healthy, or no longer exists. `removed` is certain, so it takes effect without a delay. With `hasNewCause`, the ending
   * does not call the incident resolved. `windowMs` is set if the verdict rests on the lack of a fault in the reports of that long. It then
   * ends no stored problem until the leader has observed for as long.
   */
  | {
      readonly state: 'ok' | 'removed';
      readonly cause: string;
      readonly hasNewCause?: true;
      readonly windowMs?: number;
    }
  /**
   * The subject's state is unknown, which neither starts nor ends a problem. `unchecked` tells the user what is unknown and why. Set it
   * unless another entry explains the lack of evidence.
   */
  | { readonly state: 'unknown'; readonly isCovered?: boolean; readonly unchecked?: string }
) & {
  /** The time at which the subject must be checked again, because the verdict can change without any event. */
  readonly expiresAtMs?: number;
  /** Stores a finding that has to outlast the entry. It is set only while the store lacks it, because the subject is then judged again. */
  readonly record?: (tx: Transaction) => void;
};

export const unknown: Verdict = { state: 'unknown' };
/** Like `unknown`, but it also takes the problem off the list, because another check reports whatever is still wrong. */
export const covered: Verdict = { state: 'unknown', isCovered: true };

/** A node's report of flows and path health, with the facts that it has changed. */
export interface FlowChanges {
  readonly report: NodeReport;
  readonly links: readonly string[];
  /** The subjects of the connections and the lookups that have failed lately. */
  readonly connections: readonly string[];
  readonly lookups: readonly string[];
  /** The services with a domain whose connections a policy has denied. */
  readonly deniedServiceIds: readonly string[];
  /** The services with a published port that is blocked, or was until now. */
  readonly probedServiceIds: readonly string[];
}

/** A node's report of resource usage and requests, with the facts that it has changed. */
export interface StatsChanges {
  readonly report: NodeReport;
  readonly wasSilent: boolean;
  readonly hasClockMoved: boolean;
  /** The node's tasks that are frozen, or were until now. */
  readonly frozenTaskIds: readonly string[];
}

export interface Context {
  readonly nowMs: number;
  readonly isOpen: boolean;
  /** Whether a listed problem needs the object that the subject's entry says is broken. */
  readonly isNeeded?: boolean;
  /** Whether other entries say that some of the objects broke, and all of those long before the subject's fault began. */
  readonly wereLongBroken?: (objects: readonly Need[]) => boolean;
}

/**
 * Detects one kind of problem. A subject is the ID of an object that can have the problem, such as a node or a service. A check keeps no
 * state: its functions only read the store and the `Facts`.
 */
export interface Check {
  readonly kind: ProblemKind;
  /** How long a verdict must hold before notification targets are told. There is no delay by default. */
  readonly delayMs?: (view: View, state: 'failing' | 'ok') => number;
  /** How long a failing verdict must hold to be listed, unless `delayMs` is shorter. Default: 10 s. */
  readonly listDelayMs?: number;
  /**
   * Set if the check needs less evidence to keep a problem than to start one. `isOpen` is then false once the entry has left the list, even
   * if the targets have not been told of the end yet, so that only a new fault brings the entry back.
   */
  readonly hasHysteresis?: boolean;
  /** Set if the check has few subjects, and must not lag behind a fact that has no event. They are judged whenever the list is read. */
  readonly isJudgedOnRead?: boolean;
  /** Lists all subjects of this check. It is called once per leader term. */
  readonly subjects: (view: View) => readonly string[];
  /** The subjects whose verdict a change can affect. */
  readonly affected: (event: ChangeEvent, view: View) => readonly string[];
  readonly affectedByFlows?: (view: View, changes: FlowChanges, nowMs: number) => readonly string[];
  readonly affectedByStats?: (view: View, changes: StatsChanges, nowMs: number) => readonly string[];
  /** The subjects whose verdict a change in the status of a node's proxy can affect. */
  readonly affectedByProxy?: (view: View, nodeId: string) => readonly string[];
  /** The kind whose verdicts on the same subject this check reads. A subject is judged again when those change. */
  readonly follows?: ProblemKind;
  /** How long a healthy subject's earlier verdicts are kept for the checks. */
  readonly historyMs?: number;
  readonly judge: (view: View, subject: string, context: Context) => Verdict;
}

export function delayMsOf(view: View, check: Check, verdict: Verdict): number {
  if (verdict.state === 'failing') return verdict.delayMs ?? check.delayMs?.(view, 'failing') ?? 0;
  return verdict.state === 'ok' ? (check.delayMs?.(view, 'ok') ?? 0) : 0;
}

export function severityOf({ isRisk, isCritical }: Description): 'risk' | 'warning' | 'critical' {
  if (isRisk === true) return 'risk';
  return isCritical === true ? 'critical' : 'warning';
}

/** Orders descriptions by severity, with a harmless warning just below the other warnings. The number is stored with a problem. */
export function levelOf(description: Description): number {
  return { risk: 0, warning: description.isHarmless === true ? 999 : 1000, critical: 2000 }[severityOf(description)];
}

/** Orders descriptions by level, and then by grade. The number is stored with an acknowledgement. */
export function weightOf(description: Description): number {
  return levelOf(description) + (description.grade ?? 0);
}

/** The maximum length of each text, in characters. With these limits, a message fits into ntfy's 4096 bytes. */
const lengthMax = { object: 140, title: 200, cause: 400, command: 300, wait: 200, rootTitle: 100 } as const;

/** The length above which a command is cut off, and so no longer works. */
export const commandLengthMax = lengthMax.command;

/** Drops the last clause of a shortened text if the cut fell inside a quoted command, which would not work. */
function withoutCutCommand(text: string): string {
  const isCut = text.endsWith('…') && text.split('`').length % 2 === 0;
  const end = isCut ? text.lastIndexOf('; ', text.lastIndexOf('`')) : -1;
  return end < 0 ? text : `${text.slice(0, end)}…`;
}

/** Appends advice to a cause, and shortens a long cause to make room for it. */
export function endWithAdvice(cause: string, advice: string | undefined): string {
  if (advice === undefined) return cause;
  return `${withoutCutCommand(oneLine(cause, Math.max(lengthMax.cause - advice.length - 2, lengthMax.cause / 4)))}; ${advice}`;
}

/** Renders the released strings of an entry or a notification. */
export function asText({ object, title, cause, remedy, wait }: Description): Text & { readonly command: string } {
  return {
    object: oneLine(object, lengthMax.object),
    title: oneLine(title, lengthMax.title),
    cause: withoutCutCommand(oneLine(cause, lengthMax.cause)),
    command: oneLine(commandOf(remedy), lengthMax.command),
    ...(wait !== undefined && { wait: oneLine(wait, lengthMax.wait) }),
  };
}

export function asRootCause(kind: string, { object, title }: Text): RootCause {
  return { kind, object: oneLine(object, lengthMax.object), title: oneLine(title, lengthMax.rootTitle) };
}

/**
 * How long a fault must last before it is listed. It is long enough for a task to be replaced or a proxy to start, and short enough to
 * report a fault within 30 s.
 */
export const listDelayMs = 10_000;

export const flapMs = 30_000;

/**
 * How long a node's problem must last, or be over, before it is reported. This outlasts the grace period in which a new leader assumes that
 * every node is up, which is a multiple of the heartbeat period.
 */
export function nodeFlapMs(view: View): number {
  return Math.max(flapMs, 10 * (view.cluster()?.spec.heartbeatPeriodMs ?? 0));
}

export function nameOf({ id, description }: Node): string {
  return description.hostname || id;
}

export function timeText(atMs: number): string {
  return new Date(atMs).toISOString().replace(/\.\d+/, '');
}

/** Formats a duration, such as `45s`, `3m 20s` or `26h 5m`. */
export function durationText(durationMs: number): string {
  const seconds = Math.max(0, Math.round(durationMs / 1000));
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  return minutes < 60 ? `${minutes}m ${seconds % 60}s` : `${Math.floor(minutes / 60)}h ${minutes % 60}m`;
}

/** The command for as many of the names as fit into an entry. The remaining names appear after the user has run it. */
export function remedyForSome(names: readonly string[], remedyFor: (some: readonly string[]) => Remedy): Remedy {
  const last = names.findLastIndex(
    (_, at) => at === 0 || commandOf(remedyFor(names.slice(0, at + 1))).length <= commandLengthMax,
  );
  return remedyFor(names.slice(0, last + 1));
}
