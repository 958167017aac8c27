import type { Image } from '../../../agent/image/index.ts';
import type { Container, ContainerConfig, MountSpec, Runtime, RuntimeEvent } from '../../../agent/runtime/index.ts';
import type { VolumeStore } from '../../../agent/volume/index.ts';
import type { WorkerNodeOptions } from '../../../agent/worker-node.ts';
import { untilAborted } from '../../../proto/base/index.ts';
import { normalizeSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { SimProcess } from '../machine/process.ts';
import { isLive, type Containers } from './containers.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import type { HostFaults } from './faults.ts';
import { blankContainer } from './product.ts';

const stepMsMax = 200;
/** By the health check's program. Any other passes. */
const checkExitCodes: Readonly<Record<string, number>> = { false: 1, absent: 127 };

const image: Image = {
  id: 'sha256:1',
  repoTags: [],
  repoDigests: ['image@sha256:2'],
  layers: [],
  size: 0,
  parent: '',
  hidden: false,
  config: { os: 'linux', architecture: 'amd64', rootfs: { type: 'layers', diff_ids: [] } },
  lastTaggedMs: 0,
};

/** The images that no node has, and for which the registry answers 503. A test that adds one removes it when it ends. */
export const unavailableImages = new Set<string>();

/** The image `volumes:N` declares `VOLUME /queue`. */
function declaredVolumesOf(reference: string): Record<string, Record<string, never>> {
  return reference.startsWith('volumes:') ? { '/queue': {} } : {};
}

/** An image store whose registry has every image except `unpullable`, and cannot be reached for `unreachable`. */
export function fakeImages(process: SimProcess, stored: Set<string>): WorkerNodeOptions['images'] {
  return {
    resolve: (reference) => (stored.has(reference) && !unavailableImages.has(reference) ? image : undefined),
    inspect: (reference) => ({
      ...image,
      config: { ...image.config, config: { Volumes: declaredVolumesOf(reference) } },
    }),
    remove: async (reference) => (stored.delete(reference) ? [{ untagged: reference }] : []),
    async pull(reference) {
      await process.perform(`pull ${reference}`, () => process.machine.world.between(0, stepMsMax));
      if (reference === 'unpullable') throw new AppError('notFound', `no such image: ${reference}`);
      if (reference === 'unreachable') throw new AppError('unavailable', 'cannot reach the registry');
      if (unavailableImages.has(reference))
        throw new AppError('unavailable', `cannot pull "${reference}": the registry returned HTTP 503`);
      stored.add(reference);
      return image;
    },
  };
}

export function newContainer(id: string, config: ContainerConfig, mounts: Container['mounts'] = []): Container {
  const createdAt = '2026-01-01T00:00:00Z';
  return { ...blankContainer, id, name: config.name, config, imageId: image.id, path: '', args: [], createdAt, mounts };
}

type WorkerRuntime = WorkerNodeOptions['runtime'];

/** One agent process's view of the host's containers. Each call takes time, and either happens completely or not at all. */
export class FakeRuntime implements WorkerRuntime {
  readonly #process: SimProcess;
  readonly #containers: Containers;
  readonly #volumes: VolumeStore;
  readonly #faults: HostFaults;
  readonly #listeners = new Set<(event: RuntimeEvent) => void>();

  constructor(process: SimProcess, containers: Containers, volumes: VolumeStore, faults: HostFaults) {
    this.#faults = faults;
    this.#process = process;
    this.#containers = containers;
    this.#volumes = volumes;
  }

  /** Adopts the containers of the previous agent, and removes the volumes of those that it did not finish creating. */
  async open(): Promise<void> {
    const { newVolumes } = this.#containers;
    for (const name of newVolumes) await this.#volumes.remove(name);
    newVolumes.clear();
    this.#containers.onEvent = (action, container) => {
      const event = { action, container, containerId: container.id, attributes: {}, timeMs: 0 };
      if (this.#process.isAlive) this.#process.run(() => [...this.#listeners].forEach((listener) => listener(event)));
    };
    for (const { id } of this.list()) this.#checkHealth(id);
  }

  async whileFrozen<T>(
    ids: readonly string[],
    _options: unknown,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { frozen } = this.#containers;
    const freeze = { ids };
    const thaw = (): void => void frozen.delete(freeze);
    frozen.add(freeze);
    this.#process.onEnd.add(thaw);
    return work(new AbortController().signal).finally(thaw);
  }

  find(reference: string): Container | undefined {
    return this.#containers.find(reference);
  }

  list(): readonly Container[] {
    return this.#containers.list();
  }

  subscribe(listener: (event: RuntimeEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async create(given: ContainerConfig): Promise<Container> {
    const implied = Object.keys(declaredVolumesOf(given.image))
      .filter((target) => !given.mounts?.some((mount) => mount.target === target))
      .map((target): MountSpec => ({ type: 'volume', source: '', target }));
    const config = implied.length === 0 ? given : { ...given, mounts: [...(given.mounts ?? []), ...implied] };
    const mounts = [];
    for (const mount of config.mounts ?? []) mounts.push(await this.#mount(mount));
    await this.#perform('create', config.name);
    await this.#faults.use('disk');
    if (this.find(config.name) !== undefined) throw new AppError('conflict', `the name ${config.name} is in use`);
    const container = newContainer(`c${this.#process.machine.world.count}`, config, mounts);
    for (const { name } of mounts) this.#containers.newVolumes.delete(name);
    // The real runtime syncs the container's record.
    this.#process.machine.disk.syncNames();
    this.#containers.add(container);
    return container;
  }

  async start(reference: string): Promise<Container> {
    await this.#perform('start', reference);
    await this.#faults.use('runtime');
    const container = this.get(reference);
    if (container.status === 'running') return container;
    const { disk } = this.#process.machine;
    // Like a database, the process initializes its directories.
    for (const { source, readOnly } of container.mounts) if (!readOnly) disk.put(`${source}/initialized`, '');
    disk.syncNames();
    if (!this.#containers.start(container)) throw new AppError('failedPrecondition', 'cannot start the process');
    this.#checkHealth(container.id);
    return this.get(reference);
  }

  async stop(reference: string): Promise<void> {
    await this.#perform('stop', reference, 1);
    if (this.#usesPool(reference)) await this.#faults.errorOf('pool');
    const container = this.get(reference);
    if (isLive(container)) this.#containers.signal(container);
    await this.wait(reference);
  }

  /** Such a container's processes cannot end while the pool hangs. Killed ones run no more, but their exit is not reported either. */
  #usesPool(reference: string): boolean {
    return this.find(reference)?.mounts.some(({ name }) => name !== '' && this.#isPooled(name)) === true;
  }

  /** A `SimulatedPool` holds the volume, or a `FakePool` has marked it. */
  #isPooled(name: string): boolean {
    const { disk } = this.#process.machine;
    return this.#volumes.isPooled(name) || disk.read(`${stateDirectory}/volumes/${name}/basis`) !== undefined;
  }

  async restart(reference: string): Promise<void> {
    await this.stop(reference);
    await this.start(reference);
  }

  pause(reference: string): Promise<void> {
    return this.#changeStatus(reference, 'pause', 'running', 'paused');
  }

  async unpause(reference: string): Promise<void> {
    await this.#changeStatus(reference, 'unpause', 'paused', 'running');
    this.#checkHealth(this.get(reference).id);
  }

  async #changeStatus(
    reference: string,
    action: string,
    from: Container['status'],
    to: Container['status'],
  ): Promise<void> {
    await this.#perform(action, reference, 5);
    const { id, status } = this.get(reference);
    if (status !== from) throw new AppError('conflict', `container ${reference} is not ${from}`);
    this.#containers.change(id, action, { status: to });
  }

  async kill(reference: string, signal = 'SIGKILL'): Promise<void> {
    await this.#perform(`send ${signal} to`, reference, 1);
    const container = this.get(reference);
    this.#containers.note(container, signal);
    if (signal !== 'SIGKILL') return;
    if (!isLive(container)) throw new AppError('conflict', `container ${reference} is not running`);
    this.#containers.exit(container.id, 137);
  }

  killAll(reference: string): void {
    this.#faults.openFile();
    this.#containers.exit(this.get(reference).id, 137);
  }

  async rewriteFiles(reference: string): Promise<void> {
    await this.#perform('rewrite the files of', reference, 5);
    this.#containers.note(this.get(reference), 'rewrite');
  }

  async attach(reference: string): Promise<never> {
    throw new AppError('unsupported', `cannot attach to ${reference}: simulated containers have no streams`);
  }

  async remove(reference: string, { force = false }: { readonly force?: boolean } = {}): Promise<void> {
    this.get(reference);
    await this.#perform('remove', reference, 20);
    const container = this.find(reference);
    if (isLive(container) && !force) throw new AppError('conflict', `${reference} is running`);
    if (container !== undefined) this.#containers.remove(container);
  }

  async wait(reference: string, _condition?: string, signal?: AbortSignal): ReturnType<Runtime['wait']> {
    const container = this.get(reference);
    if (!isLive(container)) return container;
    const { promise, resolve } = Promise.withResolvers<Container>();
    const unsubscribe = this.subscribe((event) => {
      if (event.action === 'die' && event.containerId === container.id) resolve(event.container);
    });
    const exit = await (signal === undefined ? promise : untilAborted(promise, signal)).finally(unsubscribe);
    if (exit.exitCode === 137 && this.#usesPool(container.id)) await this.#faults.errorOf('pool');
    return exit;
  }

  async processEnd(pid: number): Promise<void> {
    const container = pid === 0 ? undefined : this.list().find((one) => one.pid === pid);
    if (container !== undefined) await this.wait(container.id);
  }

  /** A command dies with the agent, so it counts as run only when it has finished. */
  async execCollect(
    ...[reference, { command }]: Parameters<Runtime['execCollect']>
  ): ReturnType<Runtime['execCollect']> {
    await this.#perform(`run ${command.join(' ')} in`, reference, 50);
    const container = this.get(reference);
    if (container.status !== 'running') throw new AppError('conflict', `container ${reference} is not running`);
    this.#containers.note(container, command.join(' '));
    return { exitCode: 0, output: '' };
  }

  async *logs(): ReturnType<Runtime['logs']> {
    // Simulated containers write no output.
    yield* [];
  }

  logSource(): undefined {
    return undefined;
  }

  async #mount(mount: MountSpec): Promise<Container['mounts'][number]> {
    const { type, target: destination } = mount;
    const readOnly = mount.type === 'image' || mount.readOnly === true;
    const common = { type, destination, readOnly, name: '', driver: '', propagation: '' };
    if (mount.type !== 'volume') {
      const source = mount.type === 'bind' ? normalizeSource(mount.source) : destination;
      if (!readOnly) this.#volumes.driver.create(source, 0o755);
      return { ...common, source };
    }
    const anonymous = mount.source === '';
    const name = mount.source || `anonymous${Math.floor(this.#process.machine.world.random() * 1e9)}`;
    if (anonymous) this.#containers.newVolumes.add(name);
    const { driverOptions = {}, labels = {} } = mount;
    const { path } = await this.#volumes.ensure({ name, anonymous, driver: 'local', driverOptions, labels });
    return { ...common, name, source: path };
  }

  /** As in the real runtime, probes run in the agent, and only a change of the stored status is an event. */
  #checkHealth(id: string): void {
    this.#process.after(this.#containers.probePeriodMs, () => {
      const { status, health, config, name } = this.find(id) ?? {};
      if (status !== 'running' || health === undefined || config?.healthcheck === undefined) return;
      const exitCode = this.#containers.unhealthy.has(id) ? 1 : (checkExitCodes[config.healthcheck.test[1] ?? ''] ?? 0);
      const result = exitCode === 0 || this.#containers.recovered.has(id) ? 'healthy' : 'unhealthy';
      const log = [{ start: '', end: '', exitCode, output: '' }];
      if (result !== health.status && this.#process.mayAct(`find ${name} ${result}`))
        this.#containers.change(id, `health_status: ${result}`, { health: { ...health, status: result, log } });
      this.#checkHealth(id);
    });
  }

  get(reference: string): Container {
    const container = this.find(reference);
    if (container === undefined) throw new AppError('notFound', `No such container: ${reference}`);
    return container;
  }

  #perform(action: string, reference: string, durationMsMax = stepMsMax): Promise<void> {
    const effect = `${action} ${this.find(reference)?.name ?? reference}`;
    return this.#process.perform(effect, () => this.#process.machine.world.between(0, durationMsMax));
  }
}
