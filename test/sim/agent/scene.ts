import { moveVolume } from '../../../manager/api/data/volumes.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { TaskState } from '../../../proto/gen/tallship/v1/TaskState.ts';
import type { Task } from '../../../proto/model/index.ts';
import type { SimulatedCluster } from '../control-plane/cluster.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { Violation } from '../violation.ts';
import type { ContainerCommand } from './commands.ts';
import { runDirectory, type SimulatedHost } from './host.ts';
import { newContainer } from './runtime.ts';

const convergenceMsMax = 90_000;

/** One service on a small cluster, with the invariants that need to see the leader or more than one host. */
export class Scene {
  readonly cluster: SimulatedCluster;
  /** How often a job's process has exited with 0. */
  completions = 0;
  #serviceId = '';
  #rowCount = 0;
  /** The creation time of the task that started last. */
  #newestStartedMs = 0;
  #violation: Violation | undefined;

  constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
    cluster.fate = (task) => this.#fate(task);
    for (const { containers } of cluster.agents) {
      // An image that was committed from a task passes the task's labels on.
      const labels = { 'com.docker.swarm.task.id': 'committed' };
      containers.add({ ...newContainer('c0', { name: 'mine', image: 'copy', labels, taskId: '' }), status: 'running' });
    }
  }

  async deploy(spec: ServiceSpecInput): Promise<void> {
    const task = { ...spec.task, restart: { delayMs: 200 } };
    await this.cluster.store.update((tx) => tx.create('SECRET', { id: 'key', spec: { name: 'key' } }));
    this.#serviceId = await this.cluster.create({ name: 'app', replicas: 1, ...spec, task });
  }

  async update(): Promise<void> {
    await this.cluster.update(this.#serviceId, (spec) => ({ ...spec, task: { ...spec.task, forceUpdate: 1 } }));
    await this.until('the update', () => this.running()?.task.spec.forceUpdate === 1);
  }

  /** Runs a Docker command on a task's container, and returns its error. */
  async command(command: ContainerCommand, { nodeId, status }: Task): Promise<string> {
    let error: string | undefined;
    const host = this.cluster.agents.find((one) => one.nodeId === nodeId);
    void host?.command(command, status.containerId).then((result) => (error = result));
    await this.until(`the end of ${command}`, () => error !== undefined);
    return error ?? '';
  }

  /** Repeats the request until a move succeeds, as a user would. */
  async move(source: string, target: SimulatedHost): Promise<void> {
    let refusal = '';
    for (let attempt = 1; this.running()?.host !== target; attempt += 1) {
      if (attempt > 20) throw new Violation('the state converges', `${source} was not moved: ${refusal}`);
      const request = { id: `m${attempt}`, source, node: target.nodeId, from: '', force: false, cancel: false };
      await moveVolume(this.cluster.store, request).catch((error: unknown) => (refusal = String(error)));
      await this.cluster.world.run(5000, () => this.running()?.host === target);
    }
  }

  /** The service's only running task, once the leader knows of it. */
  running(): { readonly task: Task; readonly host: SimulatedHost } | undefined {
    const [task, other] = this.tasks('RUNNING').filter(({ desiredState }) => desiredState === 'RUNNING');
    const host = this.cluster.agents.find(({ containers }) => containers.find(task?.status.containerId ?? '')?.pid);
    return task === undefined || other !== undefined || host === undefined ? undefined : { task, host };
  }

  tasks(state: TaskState): Task[] {
    return this.cluster.tasks(this.#serviceId).filter(({ status }) => status.state === state);
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    await this.cluster.world.run(convergenceMsMax, () => this.#violation !== undefined || isDone());
    if (this.#violation !== undefined) throw this.#violation;
    if (!isDone()) throw new Violation('the state converges', `${what} never happens`);
  }

  /** Removes the service, and checks that only its named data and the user's container remain. */
  async remove(): Promise<void> {
    const { store, agents, world } = this.cluster;
    const [rejected] = this.tasks('REJECTED');
    if (rejected !== undefined) throw new Violation('no valid task is rejected', rejected.status.error);
    await store.update((tx) => tx.patch('SERVICE', this.#serviceId, { removing: true }));
    await this.until('the removal', () => store.view().count('SERVICE') === 0);
    for (let waitedMs = 0; ; waitedMs += 250) {
      const leaks = agents.flatMap(leaksOf);
      if (this.#violation !== undefined) throw this.#violation;
      if (leaks.length === 0) return;
      if (waitedMs > convergenceMsMax) throw new Violation('nothing leaks', leaks.join(', '));
      await world.run(250);
    }
  }

  #fate(task: Task): TaskState {
    if (task.status.state === 'STARTING') this.#checkStart(task);
    if (task.status.state === 'STARTING' || task.spec.container.image !== 'job') return 'RUNNING';
    this.completions += 1;
    return 'COMPLETE';
  }

  /** Each task appends a row to each of its mounts, where it must find the rows of all earlier tasks. */
  #checkStart({ id, nodeId, status, createdAtMs }: Task): void {
    const [other] = this.cluster.agents.flatMap((host) => host.running());
    if (other !== undefined)
      this.#violation ??= new Violation('never two running containers of one slot', `${id} starts beside ${other.id}`);
    if (createdAtMs < this.#newestStartedMs)
      this.#violation ??= new Violation('a replaced task never starts', `${id} starts on ${nodeId}`);
    this.#newestStartedMs = createdAtMs;
    const host = this.cluster.agents.find((one) => one.nodeId === nodeId);
    for (const { name, source } of host?.containers.find(status.containerId)?.mounts ?? []) {
      const rows = host?.disk.rows.get(name || source) ?? [];
      if (rows.length !== this.#rowCount)
        this.#violation ??= new Violation('no data is lost', `${id} finds ${rows.length} of ${this.#rowCount} rows`);
      host?.disk.rows.set(name || source, [...rows, id]);
    }
    this.#rowCount += 1;
  }
}

function leaksOf({ nodeId, containers, networks, machine, hasAgent }: SimulatedHost): string[] {
  const isTemporary = (path: string): boolean => /\.tallship-move-|\.new-|\/anonymous|\/moves\/m\d/.test(path);
  return [
    ...(hasAgent ? [] : ['no agent']),
    ...containers.list().flatMap(({ name }) => (name === 'mine' ? [] : [`container ${name}`])),
    ...[...networks.keys()].map((id) => `network ${id}`),
    ...machine.disk.list(`${stateDirectory}/agent/tasks`),
    ...machine.disk.list(runDirectory),
    ...machine.disk.list('').filter(isTemporary),
  ].map((leak) => `${leak} on ${nodeId}`);
}
