import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';

/** Managers before version 3 do not set `blocked`. These are all their messages for a task that only awaits scheduling. */
const routineMessages = new Set(['', 'created', 'waits for a node']);

/** Whether the message of a pending task says why no node can run it. */
export function isBlocked({ blocked, message }: TaskStatus): boolean {
  return blocked ?? !routineMessages.has(message);
}
