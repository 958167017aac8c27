import type { TaskObstacle } from '../../proto/gen/tallship/v1/TaskObstacle.ts';
import type { Task } from '../../proto/model/index.ts';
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
  readonly fact?: string | undefined;
  readonly obstacle?: TaskObstacle | undefined;
  /** If true, the task's predecessor must stop before the task can be placed. See `TaskStorage.stopFirst`. */
  readonly stopFirst?: boolean;
}

export type Decision = Assignment | Explanation;
