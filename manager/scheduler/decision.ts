import type { Task } from '../../proto/model/index.ts';
import type { Fault } from '../../proto/model/health/faults/fault.ts';
import type { Reservation } from '../store/index.ts';

export interface Assignment {
  readonly type: 'assign';
  readonly task: Task;
  readonly nodeId: string;
  readonly reservation?: Reservation;
}

/** A scheduling decision that leaves a task pending, with the reason. */
export interface Explanation {
  readonly type: 'explain';
  readonly task: Task;
  readonly message: string;
  readonly fault?: Fault | undefined;
  /** If true, the task's predecessor must stop before the task can be placed. See `TaskStorage.stopFirst`. */
  readonly stopFirst?: boolean;
}

export type Decision = Assignment | Explanation;
