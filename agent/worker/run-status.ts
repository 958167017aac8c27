/** What a task reports when its container has started or exited. */
import type { TaskStatus } from '../../proto/gen/tallship/v1/TaskStatus.ts';
import { FaultError } from '../../proto/rpc/fault-error.ts';
import { describeFault, type Fault } from '../../proto/model/health/faults/fault.ts';
import { faultFields } from '../../proto/model/health/recorded-faults.ts';
import type { Task } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import type { Container } from '../runtime/index.ts';
import { outOfMemoryFault } from './failure-cause.ts';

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

/** The part of a task's status that reports a fault. See `faultFields` for `failsCheck`. */
export function faultStatus(fault: Fault, { failsCheck = false } = {}): Partial<TaskStatus> {
  return { ...faultFields(fault, { failsCheck }), error: describeFault(fault) };
}

/** The fault that an error carries, or else one of the kind `otherwise` with the error's message. */
export function thrownFault(error: unknown, otherwise: 'start-failed' | 'aborted'): Fault {
  if (error instanceof FaultError) return error.fault;
  return { kind: otherwise, params: { error: error instanceof Error ? error.message : String(error) } };
}

/** The final state and status of a task whose container has exited. `isWanted` means that the exit was asked for. */
export function exitStatus(
  task: Task,
  { exitCode, error, oomKilled, exitFault }: Pick<Container, 'exitCode' | 'error'> & Partial<Container>,
  { isWanted }: { readonly isWanted: boolean },
): [TaskStatus['state'], Partial<TaskStatus>] {
  const { checkFailure, fault, error: checkError } = task.status;
  if (isWanted) {
    // Keep the health check's fault, so that the task history still shows why a failed update gave up on the task.
    const kept = checkFailure && { error: checkError, ...(fault && { fault }) };
    return ['SHUTDOWN', { exitCode, message: 'shut down', ...kept }];
  }
  const exited = { kind: 'exited', params: { code: String(exitCode) } } as const;
  // The record of an earlier release has no `exitFault`. The readers of the status then go by the sentence.
  const ended = { error, ...(exitFault !== undefined && faultFields({ kind: exitFault, params: {} })) };
  const exit = error === '' ? (exitCode === 0 ? undefined : faultStatus(exited)) : ended;
  const cause = oomKilled ? faultStatus(outOfMemoryFault(task, exit?.error ?? 'a child process was killed')) : exit;
  if (exit === undefined) return ['COMPLETE', { exitCode, message: 'finished', ...cause }];
  return ['FAILED', { exitCode, message: 'failed', ...cause }];
}

/** The final state and status of a task that could not start. As in Swarm, it is REJECTED if the error is permanent on this node. */
export function errorStatus(error: unknown): [TaskStatus['state'], Partial<TaskStatus>] {
  const cause = faultStatus(thrownFault(error, 'start-failed'));
  const isPermanent = error instanceof AppError && ['invalid', 'notFound', 'unsupported'].includes(error.code);
  return isPermanent ? ['REJECTED', { message: 'preparing', ...cause }] : ['FAILED', { message: 'starting', ...cause }];
}

/** Whether the restart policy would give the slot up if the task failed now. The leader's `restartTime` counts in the same way. */
export function isLastAttempt({ spec, attemptsAtMs }: Task, nowMs: number): boolean {
  const { condition, maxAttempts, windowMs } = spec.restart;
  const counted = attemptsAtMs.filter((atMs) => windowMs === 0 || atMs >= nowMs - windowMs);
  return condition === 'RESTART_NONE' || (maxAttempts > 0 && counted.length >= maxAttempts);
}
