import type { Container } from '../../../agent/runtime/index.ts';
import type { ContainerSpecInput } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import type { TaskState } from '../../../proto/gen/tallship/v1/TaskState.ts';
import { isFinal, type Task } from '../../../proto/model/index.ts';
import type { Machine } from '../machine/machine.ts';
import { Violation } from '../violation.ts';

/** One hook of each kind, and a health check. A hook's command is its name in the container's history. */
export const hooks = {
  preStart: [{ command: ['pre_start'] }],
  postStart: [{ command: ['post_start'] }],
  preStop: [{ command: ['pre_stop'] }],
  healthCheck: { test: ['CMD', 'true'] },
} satisfies ContainerSpecInput;

export interface ContainerOptions {
  readonly machine: Machine;
  /**
   * Decides a task's course, once as its container starts and once soon after. `STARTING` never becomes healthy, `FAILED` fails
   * and `COMPLETE` exits with 0.
   */
  readonly fate: (task: Task) => TaskState;
  /** Called when a task's process has started. */
  readonly onStart?: (task: Task, container: Container) => void;
  /** Called when a task's container gets its stop signal. */
  readonly onStop?: (task: Task) => void;
  /** The time between two health checks of a container. */
  readonly probePeriodMs?: number | undefined;
  readonly report: (violation: Violation) => void;
}

const reactionMsMax = 200;
/** The distance between the PIDs of a container's runs. */
const pidsPerRun = 10_000_000;

export function isHook({ config }: Container): boolean {
  return config.command?.[0] === 'pre_start';
}

export function isLive(container: Container | undefined): boolean {
  return container?.status === 'running' || container?.status === 'paused';
}

/** A host's containers and what their processes do. They outlive the agent, and they check what it does to them. */
export class Containers {
  /** What has happened to the containers of each task, in order. */
  readonly history = new Map<string, string[]>();
  /** IDs of the containers whose health check fails. */
  readonly unhealthy = new Set<string>();
  /** IDs of the containers whose health check passes, whatever its program. */
  readonly recovered = new Set<string>();
  /** The freezes that are in effect. They end when the agent dies. */
  readonly frozen = new Set<{ readonly ids: readonly string[] }>();
  /** Anonymous volumes of containers that are still being created. */
  readonly newVolumes = new Set<string>();
  /** The exit code of a `pre_start` hook. Without one, the hook runs until the test ends it. */
  hookExitCode: (container: Container) => number | undefined = () => 0;
  /** The exit code of a process that gets its stop signal. */
  stopExitCode = 143;
  /** The Docker commands that users have sent, by container ID. */
  readonly commands = new Map<string, string[]>();
  onEvent: ((action: string, container: Container) => void) | undefined;
  readonly #containers = new Map<string, Container>();
  /** How often each container has been started, by ID. */
  readonly #starts = new Map<string, number>();
  readonly #options: ContainerOptions;
  readonly #taskOf: (id: string) => Task | undefined;

  constructor(options: ContainerOptions, taskOf: (id: string) => Task | undefined) {
    this.#options = options;
    this.#taskOf = taskOf;
  }

  get probePeriodMs(): number {
    return this.#options.probePeriodMs ?? 300;
  }

  list(): Container[] {
    return [...this.#containers.values()];
  }

  find(reference: string): Container | undefined {
    return this.#containers.get(reference) ?? this.list().find(({ name }) => name === reference);
  }

  add(container: Container): void {
    this.#containers.set(container.id, container);
    this.note(container, 'create');
    this.onEvent?.('create', container);
  }

  change(id: string, action: string, change: Partial<Container>): void {
    const known = this.#containers.get(id);
    if (known === undefined) return;
    const container = { ...known, ...change };
    this.#containers.set(id, container);
    this.onEvent?.(action, container);
  }

  remove(container: Container): void {
    this.#requireOwner(container, 'removed');
    if (isLive(container) && !isHook(container)) this.signal(container);
    this.exit(container.id, 137);
    this.note(container, 'remove');
    this.#containers.delete(container.id);
    this.onEvent?.('destroy', container);
  }

  /** Returns false if the process cannot be started. */
  start(container: Container): boolean {
    const { id, config } = container;
    const { machine, fate } = this.#options;
    const task = isHook(container) ? undefined : this.#taskOf(config.taskId ?? '');
    const inState = (known: Task, state: TaskState): Task => ({ ...known, status: { ...known.status, state } });
    if (task !== undefined) this.#checkStart(task, container);
    const course = task === undefined ? 'RUNNING' : fate(inState(task, 'STARTING'));
    if (course === 'FAILED') return false;
    const isChecked = course === 'STARTING' || config.healthcheck?.test?.[0] === 'CMD';
    const health = isChecked ? { health: { status: 'starting', failingStreak: 0, log: [] } as const } : {};
    const earlier = this.startsOf(id);
    const pid = Number(id.slice(1)) + earlier * pidsPerRun;
    this.#starts.set(id, earlier + 1);
    this.note(container, 'start');
    this.change(id, 'start', {
      status: 'running',
      pid,
      startedAt:
        earlier === 0 ? container.createdAt : new Date(Date.parse(container.createdAt) + earlier).toISOString(),
      ...health,
    });
    if (task !== undefined) this.#options.onStart?.(task, container);
    if (config.leaseFile !== undefined) this.#watchLease(id, config.leaseFile);
    machine.world.after(machine.world.between(0, reactionMsMax), () => {
      if (this.find(id)?.status !== 'running' || this.find(id)?.pid !== pid) return;
      const next = task === undefined ? undefined : fate(inState(task, 'RUNNING'));
      if (next === 'FAILED') this.exit(id, 1);
      else if (next === 'COMPLETE') this.exit(id, 0);
      const exitCode = isHook(container) ? this.hookExitCode(container) : undefined;
      if (exitCode !== undefined) this.exit(id, exitCode);
    });
    return true;
  }

  signal(container: Container): void {
    const { world } = this.#options.machine;
    const task = this.#taskOf(container.config.taskId ?? '');
    this.#requireOwner(container, 'stopped');
    if (task !== undefined && !isHook(container)) {
      const skipsHooks = container.status === 'paused' || this.#countCommands(container, ['stop', 'rm -f']) > 0;
      if (task.spec.container.preStop.length > 0 && this.#countInRun(task.id, 'pre_stop') === 0 && !skipsHooks)
        this.#fail('pre_stop runs before the stop signal', `${container.name} was stopped without it`);
      this.#options.onStop?.(task);
    }
    this.note(container, 'signal');
    world.after(world.between(0, reactionMsMax), () => {
      if (this.find(container.id)?.pid === container.pid) this.exit(container.id, this.stopExitCode);
    });
  }

  exit(id: string, exitCode: number, error = ''): void {
    const container = this.find(id);
    if (container === undefined || !isLive(container)) return;
    this.note(container, `exit ${exitCode}`);
    this.change(id, 'die', { status: 'exited', pid: 0, exitCode, error });
  }

  /** Checks a status that the agent sends to the leader. */
  checkReport(taskId: string, state: unknown, isHealthy: boolean): void {
    const { postStart = [] } = { ...this.#taskOf(taskId)?.spec.container };
    if (postStart.length === 0 || (!isHealthy && state !== 'COMPLETE')) return;
    const runs = this.#countInRun(taskId, 'post_start');
    if (runs !== 1) this.#fail('post_start runs once', `${taskId} is ${String(state)} after ${runs} runs`);
  }

  note(container: Container, action: string): void {
    const { machine } = this.#options;
    const taskId = container.config.taskId ?? '';
    this.history.set(taskId, [...(this.history.get(taskId) ?? []), isHook(container) ? `hook ${action}` : action]);
    machine.world.tell(machine.name, `${container.name}: ${action}`);
  }

  count(taskId: string, action: string): number {
    return this.history.get(taskId)?.filter((one) => one === action).length ?? 0;
  }

  startsOf(id: string): number {
    return this.#starts.get(id) ?? 0;
  }

  /** Counts an action since the last start of the task's container. */
  #countInRun(taskId: string, action: string): number {
    const history = this.history.get(taskId) ?? [];
    return history.slice(history.lastIndexOf('start') + 1).filter((one) => one === action).length;
  }

  /** Counts the commands on a container, and on those whose namespaces it shares. */
  #countCommands({ id, config }: Container, names: readonly string[]): number {
    const modes = [config.namespaces?.pid, config.namespaces?.ipc].map((mode) => mode?.split('container:')[1]);
    const owners = [config.network?.joins, ...modes].flatMap((owner) => (owner && this.find(owner)) || []);
    const own = this.commands.get(id)?.filter((command) => names.includes(command)).length ?? 0;
    return owners.reduce((sum, owner) => sum + this.#countCommands(owner, names), own);
  }

  #checkStart({ id, spec, status }: Task, container: Container): void {
    const starts = this.count(id, 'start');
    if (starts > this.startsOf(container.id)) this.#fail('a task has one container', `${id} starts another`);
    if (starts > this.#countCommands(container, ['start', 'restart', 'unpause']))
      this.#fail('a container starts again only on request', `${id} is started again`);
    if (isFinal(status.state)) this.#fail('no container runs without its task', `${id} is ${status.state}`);
    if (spec.container.preStart.length > 0 && this.count(id, 'hook exit 0') === 0)
      this.#fail('pre_start runs before the task', `${id} starts without it`);
  }

  #requireOwner({ name, config }: Container, action: string): void {
    if (!config.taskId) this.#fail("a user's container is never touched", `${name} was ${action}`);
  }

  /** The container's watchdog, which runs on while the agent is away. */
  #watchLease(id: string, leaseFile: string): void {
    const { world, disk, uptimeMs } = this.#options.machine;
    if (!isLive(this.find(id))) return;
    if (Number(disk.read(leaseFile) ?? 0) <= uptimeMs) this.exit(id, 137);
    else world.after(1000, () => this.#watchLease(id, leaseFile));
  }

  #fail(rule: string, text: string): void {
    this.#options.report(new Violation(rule, text));
  }
}
