import { hostPortsOf, occupiesNode, type Service, type Task } from '../../proto/model/index.ts';
import type { FitsBeside, TryPlacement, View } from '../store/index.ts';
import { findCandidates, requirementsOf } from './candidates.ts';
import { permanentRejection, temporaryRejection, type Requirements } from './filters.ts';
import { SchedulerModel } from './model.ts';
import { NodeLoad } from './node-load.ts';

export const tryPlacement: TryPlacement = (view, node) => {
  const model = SchedulerModel.of(view);
  return (task, service) => {
    const [load, requirements] = [model.nodes.get(node.id), requirementsOf(task, service, view)];
    const reason = permanentRejection(node, requirements) ?? (load && temporaryRejection(load, node, requirements));
    model.place(task, node.id);
    return reason?.one;
  };
};

/**
 * Returns how many more replicas the nodes have room for, up to `wanted`, and the reason if there is room for fewer. `like` is one of the
 * service's tasks, used as a template.
 */
export function roomFor(view: View, service: Service, like: Task, wanted: number): { count: number; reason: string } {
  const model = SchedulerModel.of(view);
  const task = { ...like, nodeId: '', spec: service.spec.task, hostPorts: hostPortsOf(service) };
  const { source, reasons } = findCandidates(requirementsOf(task, service, view), model, 0);
  for (let count = 0; count < wanted; count++) {
    const load = source.take();
    if (load?.node === undefined) return { count, reason: reasons.describe() };
    model.place(load.generic.assign(load.node, { ...task, id: `extra${count}` }), load.node.id);
  }
  return { count: wanted, reason: '' };
}

export const fitsBeside: FitsBeside = (view, task) =>
  fitsOn(requirementsOf(task, view.get('SERVICE', task.serviceId), view));

/** Whether a node other than the task's own could run it now. It reads only the tasks of the nodes that it tries. */
export function fitsElsewhere(view: View, task: Task, service = view.get('SERVICE', task.serviceId)): boolean {
  const fits = fitsOn(requirementsOf(task, service, view));
  return view
    .list('NODE')
    .some((node) => node.id !== task.nodeId && fits(node, () => view.tasksOfNode(node.id).filter(occupiesNode)));
}

function fitsOn(requirements: Requirements): ReturnType<FitsBeside> {
  return (node, others) => {
    if (permanentRejection(node, requirements) !== undefined) return false;
    const load = new NodeLoad();
    for (const other of others()) load.add(other);
    return temporaryRejection(load, node, requirements) === undefined;
  };
}
