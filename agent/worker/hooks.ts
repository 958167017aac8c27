import type { Log } from '../../proto/base/index.ts';
import type { Hook } from '../../proto/gen/tallship/v1/Hook.ts';
import { FaultError } from '../../proto/rpc/fault-error.ts';
import { optionsOf, type Task } from '../../proto/model/index.ts';
import { hookNumberOf, rolesOfRemainingHooks } from '../../proto/model/services/pre-start.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Container, ContainerConfig, Runtime } from '../runtime/index.ts';
import { taskIdLabel } from './container-config.ts';
import { isLive } from './container-phase.ts';
import { withMountsOf } from './siblings.ts';

export type HookRuntime = Pick<
  Runtime,
  'create' | 'start' | 'wait' | 'remove' | 'find' | 'list' | 'logs' | 'execCollect'
>;

const outputCharactersMax = 300;
const outputLinesMax = 5;
const defaultStopGraceMs = 10_000;

/** Runs hooks inside the container, in order, and throws at the first failure. Each `pre_stop` hook gets the stop grace period. */
export async function execHooks(
  runtime: HookRuntime,
  task: Task,
  id: string,
  kind: 'post_start' | 'pre_stop',
): Promise<void> {
  const { postStart, preStop, stopGraceMs } = task.spec.container;
  const limit = kind === 'pre_stop' ? { timeoutMs: stopGraceMs || defaultStopGraceMs } : {};
  for (const { command, env, privileged, user, workingDir } of kind === 'pre_stop' ? preStop : postStart) {
    const config = { command, env, privileged, ...(user ? { user } : {}), ...(workingDir ? { workingDir } : {}) };
    const { exitCode, output } = await runtime.execCollect(id, config, limit);
    if (exitCode !== 0) throw hookFailure(`${kind} hook`, exitCode, output);
  }
}

/** The longest that a task's `pre_stop` hooks and its stop can take together. */
export function stopMsMaxOf({ spec: { container } }: Task): number {
  return (container.stopGraceMs || defaultStopGraceMs) * (1 + container.preStop.length);
}

interface InitPorts {
  readonly runtime: HookRuntime;
  readonly log: Pick<Log, 'warn'>;
  readonly prepare: (task: Task) => Promise<ContainerConfig>;
  /** Called when the last of the hooks that the replicas share has succeeded. */
  readonly onSharedPassed: () => void;
  readonly signal: AbortSignal;
}

/**
 * Runs each `pre_start` hook in a temporary container that has the mounts and addresses of the task's container `main`, which has not
 * started yet.
 */
export async function runInitContainers(task: Task, main: Container, ports: InitPorts): Promise<void> {
  const roles = rolesOfRemainingHooks(task);
  const isShared = (role: string | undefined): boolean => role === 'once' || role === 'single';
  for (const [index, hook] of task.spec.container.preStart.entries()) {
    // The previous agent may have stopped between the shared hooks and the start of the container.
    if (isShared(roles[index]) && task.status.sharedHooksPassed === true) continue;
    // Name only the hook's program, because its arguments may hold a password.
    const program = hook.command[0]?.split(/\s/, 1)[0] ?? hook.image;
    const name = `pre_start hook ${hookNumberOf(task, index)}${program === '' ? '' : ` (${program})`}`;
    const run = runInitContainer(taskOfHook(task, hook), main, ports);
    const { exitCode, output } = await run.catch((error: unknown) => {
      throw withHookName(name, error);
    });
    if (exitCode !== 0) {
      const failure = hookFailure(name, exitCode, output);
      throw roles[index] === 'once' ? migrationFailure(task, failure) : failure;
    }
    if (index === roles.findLastIndex(isShared)) ports.onSharedPassed();
  }
}

/** The container of an earlier hook or attempt keeps its name for as long as it cannot be removed. */
function freeInitName(mainName: string, runtime: HookRuntime): string {
  let name = `${mainName}.pre-start`;
  for (let number = 2; runtime.find(name) !== undefined; number += 1) name = `${mainName}.pre-start-${number}`;
  return name;
}

function withHookName(name: string, error: unknown): unknown {
  if (!(error instanceof AppError)) return error;
  const fault = error instanceof FaultError ? error.fault : undefined;
  if (fault?.kind !== 'pull-failed') return new AppError(error.code, `${name} failed: ${error.message}`, error);
  const params = { ...fault.params, error: `${name} failed: ${fault.params.error}` };
  return new FaultError(error.code, { ...fault, params }, { cause: error });
}

/** Once the hook has exited, its exit code is returned whatever else fails, because that code decides whether the hook runs again. */
async function runInitContainer(
  task: Task,
  main: Container,
  { runtime, log, prepare, signal }: InitPorts,
): Promise<{ readonly exitCode: number; readonly output: string }> {
  const { layerId: _, ...config } = await prepare(task);
  const { id } = await runtime.create({
    ...withMountsOf(config, main, false),
    name: freeInitName(main.name, runtime),
    // Give the hook's container only the task ID label, because with the service's labels, proxies would route requests to it.
    labels: { [taskIdLabel]: task.id },
    healthcheck: { test: ['NONE'] },
    log: { driver: 'local' },
  });
  try {
    await runtime.start(id);
    const { exitCode } = await runtime.wait(id, 'not-running', signal);
    return { exitCode, output: exitCode === 0 ? '' : await lastOutput(runtime, id) };
  } finally {
    await discardInitContainer(id, { runtime, log });
  }
}

async function lastOutput(runtime: HookRuntime, id: string): Promise<string> {
  try {
    const records = await Array.fromAsync(runtime.logs(id, { tail: outputLinesMax }));
    return records.map(({ data }) => data.toString()).join('');
  } catch (error) {
    return `its output cannot be read: ${toAppError(error).message}`;
  }
}

/** The containers of a task's `pre_start` hooks that a crash of the agent or a failed removal has left. */
export function initContainersOf(task: Task, mainName: string, runtime: HookRuntime): Container[] {
  if (task.spec.container.preStart.length === 0) return [];
  return runtime.list().filter(({ name, config }) => config.taskId === task.id && name !== mainName);
}

/**
 * Kills and removes a hook's container. Throws only if the hook still runs, because no other hook may start beside it. A stopped container
 * that stays is removed with its task.
 */
export async function discardInitContainer(
  id: string,
  { runtime, log }: Pick<InitPorts, 'runtime' | 'log'>,
): Promise<void> {
  await runtime.remove(id, { force: true }).catch((error: unknown) => {
    const container = runtime.find(id);
    if (container !== undefined && isLive(container)) throw error;
    log.warn({ err: error, container: container?.name ?? id }, 'cannot remove the container of a pre_start hook');
  });
}

function taskOfHook(task: Task, hook: Hook): Task {
  const own = task.spec.container;
  const hasOwnImage = hook.image !== '' && hook.image !== own.image;
  const container = {
    ...own,
    // A hook with its own image does not get the service's registry login, which belongs to the registry of the service's image.
    ...(hasOwnImage ? { image: hook.image, imageContent: '', registryAuth: '', pullPolicy: '' } : {}),
    command: [],
    args: hook.command,
    clearEntrypoint: false,
    clearCommand: false,
    env: [...own.env, ...hook.env],
    user: hook.user || (hook.image === '' ? own.user : ''),
    workingDir: hook.workingDir || own.workingDir,
    privileged: hook.privileged,
  };
  return { ...task, hostPorts: [], spec: { ...task.spec, container } };
}

function hookFailure(name: string, exitCode: number, output: string): AppError {
  const tail = output.trim().slice(-outputCharactersMax);
  const error = `${name} exited with code ${exitCode}${tail === '' ? '' : `: ${tail}`}`;
  return new FaultError('failedPrecondition', { kind: 'hook-failed', params: { error } });
}

/** A migration has run and exited with an error. Any other failure to start a task is left to the restart policy. */
function migrationFailure(task: Task, { code, message: error }: AppError): AppError {
  const until = optionsOf(task).schedule === undefined ? 'deploy' : 'run';
  return new FaultError(code, { kind: 'migration-failed', params: { error, until } });
}
