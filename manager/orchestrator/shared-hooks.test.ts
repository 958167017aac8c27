import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Task } from '../../proto/model/index.ts';
import { decode, encode } from '../../proto/rpc/protocol.ts';
import { preStartLabel } from '../../proto/model/services/pre-start.ts';
import { Plan, type Action } from './action.ts';
import { planSharedHooks } from './shared-hooks.ts';
import { groupSlots } from './slot.ts';

/** Plans for one task in each slot, given by its role and its state. A task's ID is its slot's number. */
function decisions(...given: (readonly [role: string, state: Task['status']['state']])[]): Action[] {
  const tasks = given.map(([role, state], at) =>
    decode(
      'Task',
      encode('Task', {
        id: String(at + 1),
        slot: at + 1,
        desiredState: 'RUNNING',
        labels: { [preStartLabel]: role },
        status: { state },
      }),
    ),
  );
  const plan = new Plan();
  const slots = groupSlots(tasks, () => undefined);
  planSharedHooks(slots, slots, decode('Service', encode('Service', {})), () => [], plan);
  return plan.actions;
}

test('a replica without a node holds up no other replica', () => {
  assert.deepEqual(decisions(['pending', 'PENDING']), []);
  // A leader of an earlier release copies the role `single` from the service.
  assert.deepEqual(decisions(['single', 'PENDING'], ['pending', 'TASK_READY']), [
    { type: 'decideHooks', taskId: '2', role: 'single' },
  ]);
  assert.deepEqual(decisions(['single', 'STARTING'], ['pending', 'TASK_READY']), []);
});
