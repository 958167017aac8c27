import { isEqual, isJob, optionsOf, type Service, type Task } from '../../../proto/model/index.ts';
import { dataMountsOf } from '../../../proto/model/data/data-mounts.ts';
import { type SlotFault } from '../../../proto/model/health/slot-fault.ts';
import { lackingPlacementOf, strandingConstraint } from '../../../proto/model/services/constraint.ts';
import { crashLoopFailuresMin } from '../../../proto/model/services/crash-loop.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { isActive, isServing, isUnplaced } from '../../../proto/model/services/task-status.ts';
import { isPaused } from '../../../proto/model/services/update-state.ts';
import { countTasks } from '../../routes/index.ts';
import type { View } from '../../store/index.ts';
import { waitFaultOf } from '../../volumes/index.ts';
import { covered, flapMs, need, suggest, type Check, type Description, type Need, type Verdict } from '../check.ts';
import type { FrozenTasks } from '../facts/frozen-tasks.ts';
import type { Probes } from '../remedies/index.ts';
import { labelAdvice } from '../remedies/placement-advice.ts';
import { stepRecheckMs, taskStep, withStep } from '../remedies/ways.ts';
import { risk, riskDelayMs } from '../risks/risk.ts';
import { replicaOf } from './dependencies.ts';
import { downNodeAmong } from '../remedies/host-advice.ts';
import { judgeFailedRuns } from './jobs.ts';
import { allServices, faultOf, isCrashing, outageText, serviceOf, serviceRemoved } from './services.ts';

/**
 * How soon a task that is not ready is listed as a problem. The delay is short, because the agent has already given the task time to start.
 */
const unreadyListDelayMs = 3000;

/**
 * Detects slots that fail to serve, other than in a crash loop. A task that is only starting is not a fault, so a normal deploy is not
 * reported.
 */
export const tasksFailing = (probes: Probes, frozen: FrozenTasks): Check => ({
  kind: 'tasks-failing',
  delayMs: (_, state) => (state === 'ok' ? flapMs : 60_000),
  subjects: allServices,
  affected({ kind, action, object, previous }, view) {
    if (kind === 'TASK') return [object.serviceId];
    if (kind === 'NODE' && (object.status.state !== previous?.status.state || !isEqual(object.spec, previous.spec)))
      return [...view.tasksOfNode(object.id).map(({ serviceId }) => serviceId), ...globalIds(view)];
    if (kind === 'NODE' && action === 'removed') return globalIds(view);
    return kind === 'SERVICE' ? [object.id] : [];
  },
  affectedByStats: (view, { frozenTaskIds }) => frozenTaskIds.flatMap((id) => view.get('TASK', id)?.serviceId ?? []),
  judge(view, id, context) {
    const service = serviceOf(view, id);
    if (service === undefined) return serviceRemoved;
    if (service.stopped === true) return { state: 'removed', cause: 'the service was stopped' };
    if (isCrashing(view, service)) return covered;
    const fault = faultOf(view, service, context.nowMs);
    if (optionsOf(service).schedule !== undefined && (fault === undefined || fault.kind === 'failed'))
      return judgeFailedRuns(view, id, context);
    if (fault === undefined) {
      const misplaced = misplacedVerdict(view, service) ?? nowhereVerdict(view, service, context.isNeeded);
      if (misplaced !== undefined) return misplaced;
      const task = view.tasksOfService(id).find((one) => frozen.has(one) && isServing(one));
      return task ? frozenVerdict(view, task, context.isNeeded) : { state: 'ok', cause: 'its tasks no longer fail' };
    }
    const wait = waitFaultOf(view, fault.task);
    const { name, mode } = service.spec;
    const { readyTasks, desiredTasks } = countTasks(view, service);
    const needs = needsOf(view, fault, wait);
    const own = {
      object: name,
      title: isJob(mode)
        ? `job ${name} ${fault.kind === 'failed' ? 'has failed' : 'cannot run'}`
        : `service ${name} has ${readyTasks} of ${desiredTasks} tasks ready${outageText(view, service)}`,
      ...repairOf(view, service, fault),
      needs,
      serviceIds: [id],
      isCritical: readyTasks === 0 && !isJob(mode),
    };
    const awaited = wait ?? downNodeAmong(view, needs);
    const verdict = {
      state: 'failing',
      description: withStep(own, awaited, { view, probes, service, task: fault.task }),
      ...(awaited !== undefined && { expiresAtMs: context.nowMs + stepRecheckMs }),
    } as const;
    // A slot that has been in a crash loop must not leave the list between two attempts.
    if ((fault.task.crashes ?? 0) >= crashLoopFailuresMin) return { ...verdict, listDelayMs: 0 };
    return { ...verdict, ...(fault.kind === 'unready' && { listDelayMs: unreadyListDelayMs }) };
  },
});

const globalIds = (view: View): string[] => view.globalServices().map(({ id }) => id);

/**
 * Reports a global service whose constraints no node meets, which has no pending task that could say so. Removing a label is a way to turn
 * such a service off, so it is only a risk until another service fails for it.
 */
function nowhereVerdict(view: View, { id, spec }: Service, isNeeded = false): Verdict | undefined {
  if (spec.mode !== 'GLOBAL' || view.tasksOfService(id).some(isActive)) return undefined;
  const unmet = strandingConstraint(view.list('NODE'), spec);
  if (unmet === undefined) return undefined;
  const description = {
    object: spec.name,
    title: `service ${spec.name} runs on no node`,
    cause: `no node meets ${unmet}`,
    remedy: labelAdvice(view, spec)?.remedy ?? suggest('node ls'),
    serviceIds: [id],
  };
  return isNeeded ? { state: 'failing', description } : risk(description, { delayMs: riskDelayMs });
}

/** Reports a task that keeps serving on a node which no longer meets its placement, because its replacement cannot start. */
function misplacedVerdict(view: View, { id, spec, update }: Service): Verdict | undefined {
  const tasks = view.tasksOfService(id);
  const waiting = tasks.find((task) => isActive(task) && isUnplaced(task) && task.status.blocked === true);
  if (isJob(spec.mode) || (waiting === undefined && !isPaused(update.state))) return undefined;
  for (const task of tasks.filter(isServing)) {
    const node = view.get('NODE', task.nodeId);
    const lack = lackingPlacementOf(node, { spec });
    if (lack === undefined) continue;
    const why =
      waiting === undefined ? 'the update is paused' : `its replacement is pending: ${waiting.status.message}`;
    const description = {
      object: spec.name,
      title: `service ${spec.name} runs on a node that ${lack.one}`,
      cause: `${replicaOf(task, node)} keeps running, because ${why}`,
      remedy: suggest('service ps', '--no-trunc', spec.name),
      serviceIds: [id],
    };
    return { state: 'failing', description };
  }
  return undefined;
}

/** A frozen task counts as ready, so it is only a risk until another service fails for it. */
function frozenVerdict(view: View, task: Task, isNeeded = false): Verdict {
  const { serviceId, serviceName, nodeId } = task;
  const description = {
    object: serviceName,
    title: `service ${serviceName} has a frozen task`,
    cause: `${replicaOf(task, view.get('NODE', nodeId))} gets connections, but uses no CPU time`,
    remedy: suggest('service update', '--force', serviceName),
    serviceIds: [serviceId],
    suspectTaskIds: [task.id],
  };
  return isNeeded ? { state: 'failing', description } : risk(description, { delayMs: riskDelayMs });
}

function needsOf(view: View, { kind, task }: SlotFault, wait: Fault | undefined): Need[] {
  if (kind === 'node-down') return [need('node', task.nodeId)];
  if (kind !== 'unplaced') return [need('tasks', task.serviceId)];
  // A task without a node may be waiting for the node that has its data, or for the node on which its predecessor ran.
  const sources = dataMountsOf(task).map(({ source }) => source);
  const claims = sources.flatMap((source) => view.get('VOLUME', source)?.claims ?? []);
  const [previous] = view
    .tasksOfService(task.serviceId)
    .filter(({ slot, nodeId }) => slot === task.slot && slot !== 0 && nodeId !== '')
    .toSorted((a, b) => b.createdAtMs - a.createdAtMs);
  const nodeIds = [
    ...(wait?.kind === 'data-unavailable' ? [wait.params] : []),
    ...claims.filter(({ service, slot }) => service === task.serviceName && slot === task.slot),
    previous ?? task,
  ].map(({ nodeId }) => nodeId);
  return [
    ...sources.map((source) => need('volume', source)),
    ...nodeIds.flatMap((nodeId) => [need('node', nodeId), need('disk', nodeId)]),
  ];
}

function repairOf(
  view: View,
  service: Service,
  { kind, task, cause, resume }: SlotFault,
): Pick<Description, 'cause' | 'remedy' | 'logSource'> {
  if (resume !== undefined) return { cause, remedy: resume };
  if (task.status.state === 'COMPLETE')
    return { cause, remedy: suggest('service update', '--force', service.spec.name), logSource: task.id };
  return kind === 'unplaced' || kind === 'node-down'
    ? { cause, remedy: suggest('service ps', '--no-trunc', task.serviceName) }
    : taskStep(cause, { view, service, task });
}
