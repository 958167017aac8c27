import { runAtOnce, type Steps } from '../../proto/base/sliced-work.ts';
import { faultFields, hasOtherFault } from '../../proto/model/health/recorded-faults.ts';
import type { Service, Task } from '../../proto/model/index.ts';
import { clusterVersion, sinceVersion5, type DataPass, type View } from '../store/index.ts';
import { findCandidates, requirementsOf, takeFor } from './candidates.ts';
import type { Assignment, Decision, Explanation } from './decision.ts';
import type { Requirements } from './filters.ts';
import { KeptRoom } from './kept-room.ts';
import type { SchedulerModel } from './model.ts';
import { ConstrainedPlacer, type Pass } from './place-constrained.ts';

const nodesJudgedPerStep = 20;

export function planAssignments(model: SchedulerModel, view: View, nowMs: number): Decision[] {
  return runAtOnce(planInSteps(model, view, nowMs));
}

/**
 * Chooses a node for every pending task, or explains why there is none. Each assignment is immediately counted in the model, and its
 * volumes are reserved on the node through `data`.
 */
export function* planInSteps(model: SchedulerModel, view: View, nowMs: number, data?: DataPass): Steps<Decision[]> {
  const decisions: Decision[] = [];
  yield* model.refreshClaims(view);
  const due = [...model.groups.values()].filter(({ triedAt }) => triedAt !== model.revision);
  if (due.length === 0) return decisions;
  for (const batch of new KeptRoom(model, view).batches(due.map(({ tasks }) => [...tasks.values()]))) {
    for (const decision of placeGroup(batch, { model, view, nowMs }, data)) {
      if (decision.type === 'assign') decisions.push(reserve(decision, model));
      else if (isChange(decision, view)) decisions.push(decision);
      yield;
    }
    yield model.nodes.size / nodesJudgedPerStep;
  }
  for (const group of due) group.triedAt = model.revision;
  return decisions;
}

function reserve(assignment: Assignment, model: SchedulerModel): Assignment {
  const load = model.nodes.get(assignment.nodeId);
  const task = load?.node === undefined ? assignment.task : load.generic.assign(load.node, assignment.task);
  model.place(task, assignment.nodeId);
  return { ...assignment, task };
}

function isChange({ task, message, fault, stopFirst = false }: Explanation, view: View): boolean {
  const { obstacle } = { ...(fault && sinceVersion5(view, faultFields(fault))) };
  if (obstacle !== task.status.obstacle || hasOtherFault(task.status, fault, clusterVersion(view))) return true;
  return message !== task.status.message || (stopFirst && task.storage?.stopFirst !== true);
}

/**
 * Yields a decision for each task of a group. It is a generator because the caller must count each assignment in the model before the next
 * decision is made.
 */
function* placeGroup(tasks: readonly Task[], pass: Pass, data: DataPass | undefined): Generator<Decision> {
  const { view } = pass;
  const [first] = tasks;
  if (first === undefined) return;
  const service = view.get('SERVICE', first.serviceId);
  const requirements = requirementsOf(first, service, view);
  if (requirements.memberRule !== undefined && tasks.length > 1) {
    for (const task of tasks.toSorted((a, b) => a.slot - b.slot)) yield* placeGroup([task], pass, data);
  } else if (!data?.constrains(first)) {
    yield* placeAnywhere(tasks, service, requirements, pass);
  } else if (service?.removing === false) {
    const placer = new ConstrainedPlacer(service, requirements, pass, data);
    for (const task of tasks.toSorted((a, b) => a.slot - b.slot)) yield placer.place(task);
  }
}

function* placeAnywhere(
  tasks: readonly Task[],
  service: Service | undefined,
  requirements: Requirements,
  { model, view, nowMs }: Pass,
): Generator<Decision> {
  const candidates = findCandidates(requirements, model, nowMs);
  for (const task of tasks) {
    const node = takeFor(task, service, candidates, model, view)?.node;
    if (node === undefined) yield { type: 'explain', task, message: candidates.reasons.describe() };
    else yield { type: 'assign', task, nodeId: node.id };
  }
}
