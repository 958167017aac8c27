/** What a task reports when its container has started or exited. */
import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import type { Task } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Container } from '../runtime/index.ts';
import { outOfMemoryCause } from './failure-cause.ts';
import { MigrationFailure } from './hooks.ts';

export function startedStatus(task: Task, container: Container): Partial<TaskStatus> {
  const ports = task.hostPorts.map((port) => {
    if (port.publishedPort !== 0) return port;
    const protocol = port.protocol === 'UDP' ? 'udp' : 'tcp';
    const bound = container.ports.filter((own) => own.protocol === protocol && own.containerPort === port.targetPort);
    const chosen = bound.find((own) => own.hostIp === port.hostIp) ?? bound[0];
    return { ...port, publishedPort: chosen?.hostPort ?? 0 };
  });
  return { containerId: container.id, pid: container.pid, message: 'started', ports };
}

/** The final state and status of a task whose container has exited. `isWanted` means that the exit was asked for. */
export function exitStatus(
  task: Task,
  { exitCode, error }: Pick<Container, 'exitCode' | 'error'>,
  { isWanted, isOutOfMemory }: { readonly isWanted: boolean; readonly isOutOfMemory: boolean },
): [TaskStatus['state'], Partial<TaskStatus>] {
  const { status } = task;
  // Keep the health check's error, so that the task history still shows why a failed update gave up on the task.
  if (isWanted) return ['SHUTDOWN', { exitCode, message: 'shut down', error: status.checkFailure ? status.error : '' }];
  const exit = error || (exitCode === 0 ? '' : `task: non-zero exit (${exitCode})`);
  const cause = isOutOfMemory ? outOfMemoryCause(task, exit || 'a child process was killed') : exit;
  if (exit === '') return ['COMPLETE', { exitCode, message: 'finished', error: cause }];
  return ['FAILED', { exitCode, message: 'failed', error: cause }];
}

/** The final state and status of a task that could not start. As in Swarm, it is REJECTED if the error is permanent on this node. */
export function errorStatus(error: unknown): [TaskStatus['state'], Partial<TaskStatus>] {
  const text = error instanceof Error ? error.message : String(error);
  if (error instanceof MigrationFailure)
    return ['FAILED', { message: 'starting', error: text, obstacle: 'OBSTACLE_MIGRATION_FAILED' }];
  const isPermanent = error instanceof AppError && ['invalid', 'notFound', 'unsupported'].includes(error.code);
  return isPermanent
    ? ['REJECTED', { message: 'preparing', error: text }]
    : ['FAILED', { message: 'starting', error: text }];
}

/** Whether the restart policy would give the slot up if the task failed now. The leader's `restartTime` counts in the same way. */
export function isLastAttempt({ spec, attemptsAtMs }: Task, nowMs: number): boolean {
  const { condition, maxAttempts, windowMs } = spec.restart;
  const counted = attemptsAtMs.filter((atMs) => windowMs === 0 || atMs >= nowMs - windowMs);
  return condition === 'RESTART_NONE' || (maxAttempts > 0 && counted.length >= maxAttempts);
}
