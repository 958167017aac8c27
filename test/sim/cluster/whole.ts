import type { Container } from '../../../agent/runtime/index.ts';
import type { Store, View } from '../../../manager/store/index.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { isFinal, isJob, type Service, type Task } from '../../../proto/model/index.ts';
import type { MoveStep } from '../../../proto/model/data/volume-move.ts';
import { serveBackups } from '../agent/backups.ts';
import { SimulatedHost } from '../agent/host.ts';
import { observeMoveSteps } from '../agent/move-steps.ts';
import { Machine } from '../machine/machine.ts';
import type { Listener } from '../machine/world.ts';
import { ManagerCluster } from '../raft/cluster.ts';
import { bootManager, type Term, type WholeProgram } from './boot.ts';
import { DataRule } from './data-rule.ts';
import { Rules } from './rules.ts';
import { expectedStateOf, type UserContext } from './users.ts';
import { processClock } from '../machine/clock.ts';

export interface WholeOptions {
  readonly seed: number;
  readonly managers: number;
  readonly hosts: number;
  readonly listener?: Listener;
  /** What all nodes report about their format. Without this or `databases`, the managers report none, so the cluster keeps the first. */
  readonly formats?: readonly string[];
  /** Turns on replication and backups. It then writes and checks the data, instead of the `DataRule`. */
  readonly databases?: DatabaseObserver;
}

export interface DatabaseObserver {
  onStart(host: SimulatedHost, task: Task, container: Container): void;
  onView(view: View): void;
}

/** Managers with all that they run in production, and hosts that run containers. */
export class WholeCluster {
  readonly managers: ManagerCluster;
  readonly hosts: readonly SimulatedHost[];
  readonly rules: Rules;
  /** Of each container, whenever it is looked at. */
  failureRate = 0;
  /** Faults that were planned for later no longer strike. */
  isHealed = false;
  readonly #stores = new Map<string, Store>();
  readonly #terms = new Map<string, Term>();
  readonly #data: DataRule | undefined;
  /** Only a manager's agent writes the manifests of backups. It shares that manager's network lines, but never crashes. */
  readonly #managerAgent: SimulatedHost | undefined;

  constructor({ seed, managers, hosts, listener, databases, formats: given }: WholeOptions) {
    const formats = given ?? formatCapabilities;
    this.#data = databases === undefined ? new DataRule() : undefined;
    this.managers = new ManagerCluster({
      seed,
      managers,
      ...(listener && { listener }),
      boot: async (life): Promise<WholeProgram> =>
        bootManager(life, {
          seed: (store) => this.#seed(store, databases !== undefined || given !== undefined, formats),
          onTerm: (term) => this.#terms.set(life.options.nodeId, term),
          moveSteps: (dispatcher) =>
            observeMoveSteps(
              dispatcher,
              (nodeId) => this.#stores.get(life.options.nodeId)?.view().get('NODE', nodeId),
              this.hosts,
              processClock,
              (step, host) => this.#afterMoveStep(step, host),
            ),
          onStore: (store) => {
            this.#stores.set(life.options.nodeId, store);
            void this.rules.follow(store);
          },
        }),
    });
    const { world, network } = this.managers;
    const createHost = (name: string, address: string): SimulatedHost => {
      const host: SimulatedHost = new SimulatedHost({
        hasPool: databases !== undefined,
        onBoot: (agent) => databases && serveBackups(agent, { nodeId: name, hostname: name }),
        onStart: (task, container) => databases?.onStart(host, task, container),
        machine: new Machine(network, { name, address, role: 'worker', clusterId: 'c' }),
        managers: this.managers.managers.map((manager) => manager.address),
        fate: (task) => {
          this.#write(task);
          return world.chance(this.failureRate) ? 'FAILED' : expectedStateOf(task);
        },
        report: (violation) => this.managers.report(violation),
      });
      host.capabilities = [...host.capabilities.filter((name) => !formatCapabilities.includes(name)), ...formats];
      return host;
    };
    this.hosts = Array.from({ length: hosts }, (_, at) => createHost(`h${at + 1}`, `10.0.1.${at + 1}`));
    this.#managerAgent = databases && createHost('m1', '10.0.2.1');
    this.rules = new Rules({
      world,
      hosts: this.hosts,
      onView: (view) => databases?.onView(view),
      isReachable: (host) => host.isReachable,
      dateErrorMs: () => Math.max(...this.managers.managers.map(({ machine }) => Math.abs(machine.clockOffsetMs))),
      report: (violation) => this.managers.report(violation),
    });
  }

  #hostOf(nodeId: string): SimulatedHost | undefined {
    return this.hosts.find((host) => host.nodeId === nodeId);
  }

  #write(task: Task): void {
    const disk = this.#hostOf(task.nodeId)?.disk;
    const violation = disk && this.#data?.write(task, disk);
    if (violation !== undefined) this.managers.report(violation);
  }

  #afterMoveStep({ type, sources }: MoveStep, host: SimulatedHost): void {
    this.managers.world.tally.add(`move step ${type}`);
    for (const task of host.running()) this.#write(task);
    // These users remove the stale copy at once.
    if (type === 'retire' && this.#data !== undefined) host.disk.remove(sources);
  }

  async #seed(store: Store, isCurrent: boolean, formats: readonly string[]): Promise<void> {
    // A backup would wait for a node that is neither up nor down.
    const current = { description: { capabilities: [...formats] }, status: { state: 'DOWN' as const } };
    await store.update((tx) => {
      tx.create('CLUSTER', { id: 'c', spec: { name: 'test' } });
      for (const { machine } of this.managers.managers) {
        // Most managers of these worlds have no agents: nothing may be put there.
        tx.create('NODE', {
          id: machine.name,
          spec: { role: 'MANAGER', availability: 'DRAIN' },
          ...(isCurrent && current),
        });
      }
      for (const { machine } of this.hosts) tx.create('NODE', { id: machine.name });
      tx.create('NETWORK', {
        id: 'net',
        spec: { name: 'net', driver: 'overlay', subnets: [{ cidr: '10.9.0.0/27' }, { cidr: 'fd09::/123' }] },
      });
    });
  }

  /** Lets users speak with the manager that leads, if there is one. */
  ask(action: (audience: UserContext) => Promise<void>): void {
    const { world } = this.managers;
    const leader = this.managers.leader();
    const store = leader && this.#stores.get(leader.machine.name);
    const raft = leader?.status();
    const term = leader && this.#terms.get(leader.machine.name);
    if (leader?.process === undefined || store === undefined || raft === undefined || term === undefined) return;
    world.after(0, () => void action({ store, raft, world, term }), leader.process);
  }

  async begin(): Promise<void> {
    await this.managers.begin();
    for (const host of this.hosts) host.powerOn();
    this.#managerAgent?.powerOn();
    await this.managers.run(3000);
  }

  /** What differs from what users want, or `undefined` if everything is as asked, on the hosts themselves. */
  findDifference(): string | undefined {
    const { view } = this.rules;
    if (view === undefined) return 'there is no state';
    for (const service of view.list('SERVICE')) {
      const difference = this.#findDifferenceIn(service, view);
      if (difference !== undefined) return `service ${service.spec.name} ${difference}`;
    }
    if (view.list('VOLUME_MOVE').some(({ unclean }) => unclean.length > 0)) return 'a volume move has not ended';
    const removed = view.list('NETWORK').find((network) => network.removing);
    if (removed !== undefined) return `network ${removed.spec.name} is still there`;
    for (const host of this.hosts) {
      const forgotten = [...host.tasks.values()].find(
        (task) => view.get('TASK', task.id) === undefined && !isFinal(task.status.state),
      );
      if (forgotten !== undefined) return `${host.nodeId} keeps task ${forgotten.id}, which nobody knows`;
      const orphan = host.containers.list().find(({ config }) => !host.tasks.has(config.taskId ?? ''));
      if (orphan !== undefined) return `${host.nodeId} keeps container ${orphan.name}`;
    }
    const resting = view.list('ENDPOINT').filter((endpoint) => endpoint.released).length;
    return resting === 0 ? undefined : `${resting} addresses still rest`;
  }

  #findDifferenceIn({ id, spec, specVersion, removing, update }: Service, view: View): string | undefined {
    if (removing) return 'is still there';
    const running = this.hosts.flatMap((host) => host.running().filter((task) => task.serviceId === id));
    const isDone = (task: Task): boolean => task.status.state === 'COMPLETE' && task.specVersion === specVersion;
    // A host that was lost in the middle may have done its part all the same.
    const done = new Set(
      view
        .tasksOfService(id)
        .filter(isDone)
        .map((task) => task.slot),
    );
    const wanted = spec.mode === 'GLOBAL' ? this.hosts.length : spec.replicas;
    if (isJob(spec.mode)) return done.size === wanted ? undefined : `has done ${done.size} of ${wanted} tasks`;
    if (running.length !== wanted) return `runs ${running.length} of ${wanted} tasks`;
    const old = running.filter((task) => task.spec.forceUpdate !== spec.task.forceUpdate);
    if (old.length > 0) return `runs ${old.length} old tasks`;
    return update.state === 'UPDATING' || update.state === 'ROLLING_BACK' ? 'is still being updated' : undefined;
  }
}
