import type { AutoscalePolicy } from '../../proto/gen/tallship/v1/AutoscalePolicy.ts';
import type { AutoscaleStatus } from '../../proto/gen/tallship/v1/AutoscaleStatus.ts';
import { isInCrashLoop } from '../../proto/model/services/crash-loop.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { isActive, isFailingCheck } from '../../proto/model/services/task-status.ts';
import { problemsOfAutoscale } from '../../proto/model/services/validate-autoscale.ts';
import { AppError } from '../../proto/rpc/index.ts';
import { roomFor } from '../scheduler/index.ts';
import { previewTransaction, type Transaction, type View } from '../store/index.ts';
import { DataPreview } from '../volumes/index.ts';
import { measure, type Measurement } from './measure.ts';
import { planReplicas, type Recommendation } from './plan.ts';
import { averagingMs, type Samples } from './samples.ts';

/** Sets a service's replica count through the admission that every change passes. Throws an `AppError` if the count is refused. */
export type ScaleService = (tx: Transaction, service: Service, replicas: number) => void;

export interface Assessment {
  readonly replicas: number;
  readonly status: AutoscaleStatus;
  readonly history: readonly Recommendation[];
}

export interface Observations {
  readonly samples: Pick<Samples, 'recent' | 'startedAtMs'>;
  readonly history: readonly Recommendation[];
  readonly nowMs: number;
}

/** How many more replicas a service can have, and why it cannot have more. */
interface Room {
  readonly count: number;
  readonly reason: string;
}

const following = 'following the load';

/** Computes the replica count and the autoscale status that a service should have. Has no side effects. */
export function assess(
  view: View,
  service: Service,
  policy: AutoscalePolicy,
  seen: Observations,
  scale: ScaleService,
): Assessment {
  const { samples, nowMs } = seen;
  const { replicas } = service.spec;
  const stored = service.autoscale ?? { message: following, limited: false, lastChange: '', lastChangeAtMs: 0 };
  const statusOf = (obstacle: string | undefined): AutoscaleStatus => {
    if (obstacle !== undefined) return { ...stored, message: obstacle, limited: true };
    return stored.limited ? { ...stored, message: following, limited: false } : stored;
  };
  const off = explainOff(view, service);
  if (off !== undefined) return { replicas, status: statusOf(`off: ${off}`), history: [] };

  const tasks = view.tasksOfService(service.id).filter(isActive);
  const measurement = measure(view, service, policy, samples, nowMs);
  const { metrics, isComplete } = measurement;
  // Do not scale down during an update, because that could remove a task whose failure is about to trigger a rollback.
  const isUpdating = ['UPDATING', 'ROLLING_BACK'].includes(service.update.state);
  const mayShrink = isComplete && !isUpdating;
  const { history, ...plan } = planReplicas({ policy, replicas, metrics, mayShrink, history: seen.history }, nowMs);
  const room = plan.replicas > replicas ? roomToGrow(view, service, tasks, plan.replicas - replicas, scale) : undefined;
  const wanted = room === undefined ? plan.replicas : replicas + room.count;
  if (wanted !== replicas) {
    const message = `scaled from ${replicas} to ${wanted}: ${plan.reason}`;
    const status = { message, limited: false, lastChange: message, lastChangeAtMs: nowMs };
    return { replicas: wanted, status, history };
  }
  // Keep the stored status during the first averaging period, because a new leader has not yet received the nodes' reports.
  if (Math.abs(nowMs - samples.startedAtMs) < averagingMs) return { replicas, status: stored, history };
  const obstacle =
    (room && `cannot scale up: ${room.reason}`) ??
    explainGap(view, measurement) ??
    (plan.exceedsMax ? `cannot scale up: the load needs more than max=${policy.max}` : undefined) ??
    (failingCount(service, tasks) > 0 ? 'cannot scale down: a replica keeps failing' : undefined) ??
    (tasks.some(isBlocked) ? 'cannot scale down: a replica has no node' : undefined);
  return { replicas, status: statusOf(obstacle), history };
}

/** Names the statistics that are missing, and what the autoscaler cannot do without them. */
function explainGap(view: View, { silent, withoutMemory, isUnknown }: Measurement): string | undefined {
  const hosts = (ids: readonly string[]): string =>
    summarize(ids.map((id) => view.get('NODE', id)?.description.hostname ?? id).toSorted());
  const effect = isUnknown ? 'cannot scale' : 'cannot scale down';
  if (silent.length > 0) return `${effect}: no statistics from ${hosts(silent)}`;
  if (withoutMemory.length === 0) return undefined;
  return `${effect}: no memory statistics from ${hosts(withoutMemory)}; enable the memory cgroup controller there`;
}

/**
 * Returns why autoscaling is off for a service, or undefined if it is on. The API already rejects invalid and stateful services, but an
 * earlier release may have stored the label, and a node may detect a database later.
 */
function explainOff(view: View, { spec, stopped }: Service): string | undefined {
  if (stopped) return 'the service is stopped';
  if (spec.mode === 'REPLICATED' && spec.replicas === 0) return 'the service is scaled to 0; scale it up to resume';
  return problemsOfAutoscale(spec)[0] ?? new DataPreview(view, [spec]).stateful()[0];
}

/**
 * Returns how many more replicas could start, up to `wanted`, and what limits that number. Replicas that could only stay pending are not
 * added, because they would hold up the next deploy.
 */
function roomToGrow(view: View, service: Service, tasks: readonly Task[], wanted: number, scale: ScaleService): Room {
  const [model] = tasks.toSorted((a, b) => b.specVersion - a.specVersion);
  if (model === undefined || 2 * failingCount(service, tasks) > service.spec.replicas)
    return { count: 0, reason: 'most replicas keep failing' };
  const placed = new Set(tasks.filter(({ nodeId }) => nodeId !== '').map(({ slot }) => slot)).size;
  const waiting = Math.max(0, service.spec.replicas - placed);
  // Leave room for one more task if the service updates in start-first order, because such an update cannot begin without it.
  const spare = service.spec.update.order === 'START_FIRST' ? 1 : 0;
  const nodes = roomFor(view, service, model, wanted + waiting + spare);
  const { count, reason } = admittedPart(view, service, { ...nodes, count: nodes.count - waiting }, scale);
  return {
    count: Math.min(wanted, Math.max(0, count - spare)),
    reason: spare > 0 && count > 0 ? `the last place is kept for start-first updates; beyond it, ${reason}` : reason,
  };
}

/** Reduces `room` to the most replicas that admission accepts, which it finds by bisection. */
function admittedPart(view: View, service: Service, room: Room, scale: ScaleService): Room {
  let admitted = 0;
  let limit = room;
  for (let tried = room.count; admitted < limit.count; tried = Math.ceil((admitted + limit.count) / 2)) {
    try {
      previewTransaction(view, (tx) => scale(tx, service, service.spec.replicas + tried));
      admitted = tried;
    } catch (error) {
      if (!(error instanceof AppError)) throw error;
      limit = { count: tried - 1, reason: error.message.replaceAll('\n', '; ') };
    }
  }
  return limit;
}

/** Counts the replicas that have no working task, including slots that the restart policy has stopped restarting. */
function failingCount({ spec }: Service, active: readonly Task[]): number {
  const sound = active.filter((task) => !isInCrashLoop(task) && !isFailingCheck(task));
  return spec.replicas - new Set(sound.map(({ slot }) => slot)).size;
}

function isBlocked({ status }: Task): boolean {
  return status.state === 'PENDING' && status.blocked === true;
}

function summarize(names: readonly string[]): string {
  return names.slice(0, 3).join(', ') + (names.length > 3 ? ` and ${names.length - 3} more` : '');
}
