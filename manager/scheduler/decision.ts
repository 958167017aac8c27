import type { Task } from '../../proto/model/index.ts';

export interface Assignment {
  readonly type: 'assign';
  readonly task: Task;
  readonly nodeId: string;
  /** See `TaskStorage.warning`. */
  readonly warning?: string;
  /** The task's data on the node. A required copy exists already, and must not be created again. */
  readonly copies?: readonly { readonly source: string; readonly isRequired: boolean }[];
  /** Tasks that join this one and run on another node. They have to follow it. */
  readonly stranded?: readonly Task[];
}

/** Why a task has to wait. */
export interface Explanation {
  readonly type: 'explain';
  readonly task: Task;
  readonly message: string;
  /** See `TaskStorage.stopFirst`. */
  readonly stopFirst?: boolean;
}

export type Decision = Assignment | Explanation;
