/**
 * The one rule for causes: an entry states which objects it needs, and stands under a listed entry that says that one of them is broken.
 * The table here says which object each kind of entry is about.
 */
import type { ProblemKind } from './kinds.ts';

/** The parts of a node or a service are objects of their own, because an entry may need one part and not another. */
type ObjectType =
  | ('node' | 'manager' | 'network' | 'disk' | 'pool' | 'sessions')
  | ('tasks' | 'runs' | 'connections' | 'domains' | 'responses' | 'update' | 'version')
  | ('link' | 'dns' | 'volume' | 'release' | 'repository' | 'backups' | 'certificate');

export type Need = `${ObjectType}/${string}`;

/** Names an object by its ID. A link has the IDs of both of its nodes, and `sessions` those of any nodes, in any order. */
export function need(type: ObjectType, ...ids: readonly string[]): Need {
  return `${type}/${ids.toSorted().join('/')}`;
}

interface CauseRule {
  readonly breaks: ObjectType;
  /** How long after its effects the entry may begin, because its check needs that long to find the fault. The default is a minute. */
  readonly lagMs?: number;
  /** Set if a service can work for long with such a warning, which then explains only what began soon after it. */
  readonly isTolerable?: true;
}

const minuteMs = 60_000;
export const soonMs = 10 * minuteMs;

const causeRules: Partial<Record<ProblemKind, CauseRule>> = {
  'node-down': { breaks: 'node' },
  'host-sick': { breaks: 'node', lagMs: 2 * minuteMs },
  'manager-unreachable': { breaks: 'manager' },
  'network-fault': { breaks: 'network', lagMs: 5 * minuteMs },
  'kernel-table-full': { breaks: 'network', lagMs: 5 * minuteMs },
  'disk-low': { breaks: 'disk' },
  'pool-low': { breaks: 'pool' },
  'link-down': { breaks: 'link' },
  'link-degraded': { breaks: 'link', isTolerable: true },
  'dns-server-down': { breaks: 'dns', lagMs: 2 * minuteMs },
  'crash-loop': { breaks: 'tasks' },
  restarting: { breaks: 'tasks', lagMs: soonMs },
  'tasks-failing': { breaks: 'tasks', lagMs: 2 * minuteMs, isTolerable: true },
  'service-stopped': { breaks: 'tasks' },
  'job-late': { breaks: 'runs', lagMs: Infinity },
  'connections-failing': { breaks: 'connections', lagMs: 4 * minuteMs, isTolerable: true },
  'lookups-failing': { breaks: 'connections', lagMs: 4 * minuteMs, isTolerable: true },
  'domain-failing': { breaks: 'domains', isTolerable: true },
  'release-worse': { breaks: 'version', lagMs: soonMs },
  'requests-failing': { breaks: 'responses', isTolerable: true },
  'requests-slow': { breaks: 'responses', isTolerable: true },
  // A release counts as failed only when it has ended. An entry needs it only while the service has the spec that it wrote.
  'update-failed': { breaks: 'update', lagMs: Infinity },
  'deploy-failed': { breaks: 'release', lagMs: Infinity },
  'volume-unavailable': { breaks: 'volume' },
  'data-missing': { breaks: 'volume', lagMs: 5 * minuteMs },
  'backup-unreachable': { breaks: 'repository', lagMs: soonMs },
  'backup-paused': { breaks: 'backups', lagMs: Infinity },
  'backup-failed': { breaks: 'backups', lagMs: Infinity },
  'certificate-failed': { breaks: 'certificate', lagMs: Infinity },
};

const partsOfService: readonly ObjectType[] = ['tasks', 'runs', 'connections', 'domains', 'responses'];

function parse(id: string): { readonly type: ObjectType | undefined; readonly subject: string[] } {
  const [kind, ...subject] = id.split('/');
  return { type: causeRules[kind as ProblemKind]?.breaks, subject };
}

/** The ID of the service whose symptom an entry is. One fault of a service shows as several kinds, at once or in turn. */
export function affectedServiceOf(id: string): string | undefined {
  const { type, subject } = parse(id);
  return type !== undefined && partsOfService.includes(type) ? subject[0] : undefined;
}

/** The ID of the service that an entry says is broken, whether in a part or by its release. */
export function brokenServiceOf(id: string): string | undefined {
  const { type, subject } = parse(id);
  return type === 'update' || type === 'version' ? subject[0] : affectedServiceOf(id);
}

/** The object that the entry with this ID says is broken, if the entry can be a cause. */
export function brokenBy(id: string): Need | undefined {
  const { type, subject } = parse(id);
  return type && `${type}/${affectedServiceOf(id) ?? subject.join('/')}`;
}

/** Whether an object is a node that refuses the leader, or the sessions of only such nodes. One entry stands for all of those nodes. */
export function isRefusing(object: Need, refusingIds: readonly string[]): boolean {
  const [type, ...ids] = object.split('/');
  return (type === 'node' || type === 'sessions') && ids.every((id) => refusingIds.includes(id));
}

/** Whether the subject of `effect` has worked for long beside a fault. The service that has that fault may then be optional. */
export function isLongBefore(fault: { readonly worsenedAtMs: number }, effect: { readonly sinceMs: number }): boolean {
  return fault.worsenedAtMs < effect.sinceMs - soonMs;
}

/** Whether a cause began at a time at which it can explain an effect. */
export function isInTime(
  { kind, sinceMs, isCritical }: { readonly kind: ProblemKind; readonly sinceMs: number; readonly isCritical: boolean },
  effect: { readonly sinceMs: number; readonly explainedUntilMs: number },
): boolean {
  const { lagMs = minuteMs, isTolerable = false } = { ...causeRules[kind] };
  if (isTolerable && !isCritical && sinceMs < effect.sinceMs - soonMs) return false;
  // One cause may take over from another, as when a node returns with a broken disk.
  return sinceMs <= Math.max(effect.sinceMs, effect.explainedUntilMs) + lagMs;
}
