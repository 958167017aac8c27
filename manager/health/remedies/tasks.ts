/** The remedies for a task that has a node. */
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { taskFaults } from '../../../proto/model/health/faults/tasks.ts';
import { presentFault } from '../../../proto/model/health/slot-fault.ts';
import { stepForTask } from '../../../proto/model/health/task-advice.ts';
import type { Advice, Present, Remedies } from './advice.ts';

export function ofTask(fault: Fault | undefined, { view, service, task }: Present): Advice[] {
  if (service === undefined || task === undefined) return [];
  const { resume } = { ...presentFault(task, { nodeOf: (id) => view.get('NODE', id) }) };
  return [resume === undefined ? stepForTask(fault, service, task) : { remedy: resume, purpose: 'resume it' }];
}

export const taskRemedies: Remedies = Object.fromEntries(Object.keys(taskFaults).map((kind) => [kind, ofTask]));
