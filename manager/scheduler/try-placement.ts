import type { TryPlacement } from '../store/index.ts';
import { requirementsOf } from './candidates.ts';
import { permanentRejection, temporaryRejection } from './filters.ts';
import { SchedulerModel } from './model.ts';

export const tryPlacement: TryPlacement = (view, node) => {
  const model = SchedulerModel.of(view);
  return (task, service) => {
    const [load, requirements] = [model.nodes.get(node.id), requirementsOf(task, service, view)];
    const reason = permanentRejection(node, requirements) ?? (load && temporaryRejection(load, node, requirements));
    model.place(task, node.id);
    return reason?.one;
  };
};
