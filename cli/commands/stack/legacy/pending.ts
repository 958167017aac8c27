import type { OpenProblem } from '../../../../proto/gen/tallship/v1/OpenProblem.ts';
import { isOlderThan } from '../../../../proto/model/cluster/format-version.ts';
import { commandOf, suggest } from '../../../../proto/model/health/remedy.ts';
import { slotFaults } from '../../../../proto/model/health/slot-fault.ts';
import { isJob, type Node, type Service, type Task } from '../../../../proto/model/index.ts';

/**
 * The leader's pending entries. Managers before format version 6 send none, and `pending` is undefined if the list could not be read.
 * Then each service with a faulty slot gets an entry that repeats the task's stored message, and suggests no repair.
 */
export function pendingOrStored(
  pending: OpenProblem[] | undefined,
  { services, tasks, nodes }: { services: readonly Service[]; tasks: readonly Task[]; nodes: readonly Node[] },
  nowMs: number,
): OpenProblem[] {
  if (pending !== undefined && !nodes.some((node) => node.manager !== undefined && isOlderThan(node, 6)))
    return pending;
  const byService = Map.groupBy(tasks, ({ serviceId }) => serviceId);
  const byId = new Map(nodes.map((node) => [node.id, node]));
  return services.flatMap(({ id, spec: { name, mode } }) => {
    const [fault] = slotFaults(byService.get(id) ?? [], { nodeOf: (one) => byId.get(one), nowMs, isJob: isJob(mode) });
    if (fault === undefined) return [];
    return {
      id: `tasks-failing/${id}`,
      kind: 'tasks-failing',
      severity: 'warning',
      object: name,
      title: `a task of ${name} does not serve`,
      cause: fault.cause,
      command: commandOf(suggest('service ps', '--no-trunc', name)),
      stack: '',
      serviceIds: [id],
      nodeIds: [],
      sinceMs: nowMs,
    };
  });
}
