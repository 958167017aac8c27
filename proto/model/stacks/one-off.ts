/**
 * What tsctl, the agent and the leader agree on for `stack run`. Its job's container starts only when the client has attached and sent
 * a keepalive. When the keepalives end, the command gets the end of its input, and runs on until it exits.
 */
import type { Task } from '../objects.ts';
import { optionsOf } from '../services/service-options.ts';

/** The prefix of a tunnel address, which a task ID follows. The tunnel leads to the Engine API and counts as a keepalive for that task. */
export const keepaliveTunnelPrefix = 'keepalive:';
export const keepalivePeriodMs = 5000;
/** After how long without a keepalive a client counts as gone. The timeout outlasts a leader election or a restart of the agent. */
export const keepaliveTimeoutMs = 30_000;

/**
 * Whether a task is a one-off job that needs an attached client. It is false for a job from `run --detach`, which has no standard input.
 */
export function needsClient(task: Task): boolean {
  return optionsOf(task).oneOff && task.spec.container.openStdin;
}
