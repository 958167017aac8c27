/** What Docker's container commands do to a task's container. The manual shows the table in reference/docker-api.md. */
import { label } from '../../../proto/model/labels/table.ts';
import { holdsOnStop } from '../../../proto/model/services/service-options.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { signalNumber, type Container, type Runtime, type StopOptions } from '../../runtime/index.ts';
import type { ContainerPhase } from '../../worker/container-phase.ts';
import type { TaskRunner } from '../../worker/task-runner.ts';

export const containerCommands = ['start', 'stop', 'restart', 'kill', 'pause', 'unpause', 'rm', 'rm -f'] as const;
export type ContainerCommand = (typeof containerCommands)[number];

export interface CommandPorts {
  readonly runtime: Pick<Runtime, 'get' | 'start' | 'stop' | 'restart' | 'kill' | 'pause' | 'unpause' | 'remove'>;
  /** Finds the runner of a task. Absent if this agent cannot be part of a cluster. */
  readonly findRunner?: (taskId: string) => Promise<TaskRunner | undefined>;
  /** Whether the node waits for its unlock key. Its tasks have no runners then, although they may not have ended. */
  readonly isLocked?: () => boolean;
}

/**
 * * `pass`: the runtime treats the container like any other. If its process exits, the task ends.
 * * `end`: the same, but the task ends even if the container was to run again.
 * * `hold`: the container stops, and the task waits for a `run`.
 * * `run`: the container stops, unless it is stopped already, and starts again within the task.
 * * `check`: nothing happens, and the command fails unless the container runs.
 *
 * No action lets the runtime start the container, because only the task's runner may. A locked node has none: see `runWhileLocked`.
 */
type Action = 'pass' | 'end' | 'hold' | 'run' | 'check' | 'refuse';

const actions: Record<ContainerCommand | 'stop with hold', Record<ContainerPhase, Action>> = {
  start: { starting: 'check', running: 'check', restarting: 'run', held: 'run', ended: 'check' },
  restart: { starting: 'refuse', running: 'run', restarting: 'run', held: 'run', ended: 'refuse' },
  stop: { starting: 'pass', running: 'end', restarting: 'end', held: 'end', ended: 'pass' },
  'stop with hold': { starting: 'refuse', running: 'hold', restarting: 'hold', held: 'hold', ended: 'pass' },
  kill: { starting: 'pass', running: 'pass', restarting: 'pass', held: 'pass', ended: 'pass' },
  pause: { starting: 'pass', running: 'pass', restarting: 'refuse', held: 'refuse', ended: 'pass' },
  // Until an upgrade is finished, a held container is stored as a paused one, so the advice for that must work.
  unpause: { starting: 'pass', running: 'pass', restarting: 'pass', held: 'run', ended: 'pass' },
  rm: { starting: 'pass', running: 'pass', restarting: 'refuse', held: 'end', ended: 'pass' },
  'rm -f': { starting: 'pass', running: 'end', restarting: 'end', held: 'end', ended: 'pass' },
};

const refusals: Record<ContainerPhase, string> = {
  starting: 'its task is still starting; try again when the task runs',
  running: 'it is paused; unpause it instead',
  restarting: 'it is being stopped or restarted',
  held: 'it is stopped',
  ended:
    'its task has ended, and a task runs only once; `tsctl service update --force SERVICE` starts new tasks, ' +
    `and the service label ${label.onStop.key}=hold keeps a stopped container's task for a later start`,
};

const noRunner = 'this node no longer has its task';

interface CommandOptions extends StopOptions {
  /** Also removes the anonymous volumes of a removed container. */
  readonly volumes?: boolean;
}

/** Runs a command on any container. */
export async function runContainerCommand(
  ports: CommandPorts,
  command: ContainerCommand,
  reference: string,
  options: CommandOptions = {},
): Promise<void> {
  const { runtime, findRunner, isLocked } = ports;
  const { id, config } = runtime.get(reference);
  if (!config.taskId) return passToRuntime(runtime, command, reference, options);
  // Refuse an invalid signal before the task is affected.
  if (options.signal !== undefined) signalNumber(options.signal);
  const runner = await findRunner?.(config.taskId);
  if (runner === undefined && isLocked?.() === true) return runWhileLocked(ports, command, runtime.get(id), options);
  while (runner?.interruption.launch !== undefined) await runner.interruption.launch;
  const container = runtime.get(id);
  const phase = runner?.phaseOf(container) ?? 'ended';
  const holds = runner !== undefined && holdsOnStop(runner.task);
  const refusal = (reason = runner === undefined ? noRunner : refusals[phase]): AppError =>
    new AppError('conflict', `cannot ${command} container ${container.name}: ${reason}`);
  switch (actions[command === 'stop' && holds ? 'stop with hold' : command][phase]) {
    case 'end':
      await runner?.interruption.end();
      return passToRuntime(runtime, command, id, options);
    case 'pass':
      return passToRuntime(runtime, command, id, options);
    case 'hold':
      return runner?.interruption.hold(container, options);
    case 'run':
      if (runner?.task.options?.oneOff === true) throw refusal('a command of `tsctl stack run` runs only once');
      return runner?.interruption.restart(container, options);
    case 'check':
      if (container.status === 'running') return;
      throw refusal();
    case 'refuse':
      throw refusal();
  }
}

/**
 * Treats a task's container like any other, so that an admin can reach a service's data without the unlock key. After the unlock, the
 * task's runner adopts the container, or stops it if the task has ended.
 */
async function runWhileLocked(
  ports: CommandPorts,
  command: ContainerCommand,
  { id, name, status }: Container,
  options: CommandOptions,
): Promise<void> {
  // A first start would skip the task's `pre_start` hooks.
  if (status === 'created' && (command === 'start' || command === 'restart'))
    throw new AppError('conflict', `cannot ${command} container ${name}: it has never run, and this node is locked`);
  if (command !== 'restart') return passToRuntime(ports.runtime, command, id, options);
  await ports.runtime.stop(id, options);
  // Decide again, because the node may have been unlocked during the stop.
  return runContainerCommand(ports, 'start', id);
}

async function passToRuntime(
  runtime: CommandPorts['runtime'],
  command: ContainerCommand,
  reference: string,
  { volumes = false, ...options }: CommandOptions,
): Promise<void> {
  switch (command) {
    case 'start':
      await runtime.start(reference);
      return;
    case 'stop':
    case 'restart':
      return runtime[command](reference, options);
    case 'kill':
      return runtime.kill(reference, options.signal ?? 'SIGKILL');
    case 'pause':
    case 'unpause':
      return runtime[command](reference);
    case 'rm':
    case 'rm -f':
      return runtime.remove(reference, { force: command === 'rm -f', volumes });
  }
}

/** Whether the container's task may not have ended, so that the container may yet run. A locked node cannot tell, and assumes that. */
export async function isOwnedByTask({ findRunner, isLocked }: CommandPorts, container: Container): Promise<boolean> {
  const { taskId } = container.config;
  if (!taskId) return false;
  const runner = await findRunner?.(taskId);
  return runner === undefined ? isLocked?.() === true : runner.phaseOf(container) !== 'ended';
}

/** Refuses to rename a task's container until its task has ended and it has exited, because the runner finds it by its name. */
export async function requireRenamable(ports: CommandPorts, container: Container): Promise<void> {
  if (!container.config.taskId) return;
  if (container.pid !== 0 || (await isOwnedByTask(ports, container))) throw decidedByService(container, 'name');
}

/** Refuses a restart policy for a task's container, because the policy would start it outside its task. */
export function requireStandalone(container: Container): void {
  if (container.config.taskId) throw decidedByService(container, 'restart policy');
}

function decidedByService({ name }: Container, property: string): AppError {
  return new AppError('conflict', `cannot change the ${property} of container ${name}: its service decides that`);
}
