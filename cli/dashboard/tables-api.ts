/** What the server sends to the tables, the log view and the confirmations. Like the snapshot, it holds no environment variables. */
import type { Health } from './api.ts';

export interface Share {
  readonly used: number;
  readonly total: number;
}

/** The latest resource usage, by ID. An object that has not been measured in the last minute is absent. */
export interface Resources {
  readonly services: Readonly<Record<string, ServiceUsage>>;
  readonly hosts: Readonly<Record<string, HostUsage>>;
}

export interface ServiceUsage {
  /** The CPU usage, where 100 is one core. */
  readonly cpuPercent?: number | undefined;
  readonly memoryBytes?: number | undefined;
  readonly memoryLimitBytes?: number | undefined;
}

export interface HostUsage {
  readonly cores: Share;
  readonly memoryBytes: Share;
  /** The usage of the fullest file system that tasks write to. Absent for older agents, which do not report it. */
  readonly diskBytes?: Share | undefined;
}

export interface Rated {
  readonly text: string;
  readonly health: Health;
}

/** One node's copy of a volume or bind directory. */
export interface Volume {
  /** The name to display. An anonymous volume is named after its service and mount point. */
  readonly name: string;
  readonly source: string;
  readonly host: string;
  /** The stack that owns the volume. */
  readonly stack?: string | undefined;
  readonly services: readonly string[];
  readonly verdict: Rated;
  /** Set if `verdict` says that the volume is in a backup, or was left out on purpose. */
  readonly coverage?: 'backed up' | 'left out' | undefined;
  readonly reasons: readonly string[];
  readonly standbys: readonly (Rated & { readonly host: string })[];
  readonly backup: Rated & { readonly atMs?: number | undefined; readonly bytes?: number | undefined };
}

export interface Volumes {
  readonly volumes: readonly Volume[];
  /** The state of the cluster's backups, in one sentence. */
  readonly backups: Rated;
}

export interface Domain {
  readonly name: string;
  readonly serviceId: string;
  readonly service: string;
  readonly stack: string;
  /** The route's health. `state` is the word that `tsctl ingress ls` shows, such as `down` or `maintenance`. */
  readonly route: Rated & { readonly state: string };
  /** The route's options as text, such as `port 8080`, `password` or `redirect to example.org`. */
  readonly options: readonly string[];
  readonly certificate: Rated & { readonly issuer: string; readonly expiresAtMs?: number | undefined };
  readonly error: string;
}

export interface FloatingIp {
  readonly address: string;
  /** The hostname of the node that holds the address. Empty while no node holds it. */
  readonly holder: string;
  readonly sinceMs: number;
  readonly state: Rated;
  readonly standbys: readonly string[];
  /** Messages that explain a failed hook, and why particular nodes cannot hold the address. */
  readonly reasons: readonly string[];
}

export interface TimelineEvent {
  readonly atMs: number;
  readonly type: string;
  /** Whether the event is good or bad news. `unknown` marks an event that is neither. */
  readonly health: Health;
  readonly title: string;
  readonly detail: string;
  readonly actor: string;
  /** The stack that the event concerns. Absent for an event that concerns the whole cluster. */
  readonly stack?: string | undefined;
}

export interface Timeline {
  /** The events, newest first. */
  readonly events: readonly TimelineEvent[];
  /** Why some events are missing. */
  readonly warning: string;
}

export interface LogQuery {
  readonly serviceId: string;
  /**
   * The task to show: a slot number, or the short node ID of a global service's task. The slot's earlier tasks are included. An empty
   * string selects all tasks.
   */
  readonly task: string;
  /** The text to search for. It is matched literally, ignoring case. */
  readonly search: string;
  /** The time at which to stop reading, or undefined to follow the log. */
  readonly untilMs: number | undefined;
}

export interface LogEntry {
  /** A key that identifies the entry within one response. */
  readonly key: number;
  readonly atMs: number;
  readonly task: string;
  readonly text: string;
  /** The stream that the line came from. `gap` marks Tallship's own note that lines are missing. */
  readonly stream: 'stdout' | 'stderr' | 'gap';
}

/** One line of the NDJSON response of `api/log`. The last batch has `end`. */
export interface LogBatch {
  readonly entries: readonly LogEntry[];
  /** Lines read so far, matching or not. */
  readonly read: number;
  /** Whether all stored lines have been read, so that only new lines follow. */
  readonly isCaughtUp?: boolean;
  readonly end?: { readonly error?: string };
}

export const logEntriesMax = 2000;

/** Sorts the entries by time and keeps the newest. Lines do not arrive in time order, because tasks are read one after another. */
export function newestEntries(entries: readonly LogEntry[]): LogEntry[] {
  return entries.toSorted((a, b) => a.atMs - b.atMs || a.key - b.key).slice(-logEntriesMax);
}

export const actionNames = ['scale', 'restart', 'rollback', 'drain', 'activate'] as const;

export interface ActionRequest {
  readonly action: (typeof actionNames)[number];
  /** The ID of the service or the host to act on. */
  readonly id: string;
  /** The new number of replicas, for the `scale` action. */
  readonly replicas?: number | undefined;
}

/** What an action would do, as of now. */
export interface Plan {
  readonly effects: readonly string[];
  readonly warnings: readonly string[];
  /** The equivalent command line. */
  readonly command: string;
}

/**
 * A plan with the ticket that applies it, or the reason why the action is refused. Applying requires a ticket, so no action runs without
 * having been planned.
 */
export type Proposal = (Plan & { readonly ticket: string }) | { readonly refusal: string };

export interface Outcome {
  readonly isDone: boolean;
  /** What the command printed, or why it did not run. */
  readonly output: string;
}

/** The response type for each path below `api/`. */
export interface TableResponses {
  readonly resources: Resources;
  readonly volumes: Volumes;
  readonly domains: readonly Domain[];
  readonly 'floating-ips': readonly FloatingIp[];
  readonly timeline: Timeline;
  /** The name under which changes are recorded. `actor` is absent if the dashboard is read-only. */
  readonly access: { readonly actor?: string | undefined };
  readonly plan: Proposal;
  readonly apply: Outcome;
}
