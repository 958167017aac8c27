import type { ChangeEvent, Store, View } from '../../../manager/store/index.ts';
import { compareTaskStates, isFinal, isJob, type Endpoint, type Task } from '../../../proto/model/index.ts';
import { isAdoptable } from '../../../proto/model/cluster/outage.ts';
import { expandPorts } from '../../../proto/model/network/port-range.ts';
import type { SimulatedHost } from '../agent/host.ts';
import type { World } from '../machine/world.ts';
import { Violation } from '../violation.ts';
import { findDoubleRun } from './fence-rule.ts';
import { RollbackRule } from './rollback-rule.ts';

export interface RulesOptions {
  readonly world: World;
  readonly hosts: readonly SimulatedHost[];
  readonly isReachable: (host: SimulatedHost) => boolean;
  /** By how much the date of some manager is wrong at most. */
  readonly dateErrorMs: () => number;
  readonly report: (violation: Violation) => void;
  readonly onView: (view: View) => void;
}

const periodMs = 50;
/** A date that is wrong by more ends all rests at once: an address may come back while a lost host still uses it. */
const dateErrorMsMax = 10_000;
/** A host that comes back hears at once what was decided without it, but not before. */
const hearingMs = 3000;

/** It has a host, and has not ended there. */
function isPlaced({ status }: Task): boolean {
  return compareTaskStates(status.state, 'ASSIGNED') >= 0 && !isFinal(status.state);
}

/** Of both families, those that it has. */
function addressesOf({ ipv4, ipv6 }: Pick<Endpoint, 'ipv4' | 'ipv6'>): readonly string[] {
  return [ipv4, ipv6].filter((address) => address !== '');
}

/** Watches the state that the managers share, and the hosts themselves, for what must never happen. */
export class Rules {
  readonly #options: RulesOptions;
  /** Of the last change that was looked at: all managers show the same ones. */
  #version = 0;
  #newest: View | undefined;
  /** When the parts of jobs were done. */
  readonly #done = new Map<string, number>();
  #hadWrongDate = false;
  readonly #rollbacks = new RollbackRule();
  readonly #reachableSince = new Map<SimulatedHost, number>();

  constructor(options: RulesOptions) {
    this.#options = options;
    this.#lookAtHosts();
  }

  /** The newest state that any manager has shown. */
  get view(): View | undefined {
    return this.#newest;
  }

  /** To be called in the manager's process. */
  async follow(store: Store): Promise<void> {
    this.#note(store.view());
    for await (const { events } of store.watch()) {
      for (const event of events.filter(({ version }) => version > this.#version)) {
        this.#lookAtChange(event);
        const violation = this.#rollbacks.observe(event);
        if (violation !== undefined) this.#options.report(violation);
      }
      this.#note(store.view());
    }
  }

  #note(view: View): void {
    if (view.version <= this.#version) return;
    this.#version = view.version;
    this.#newest = view;
    this.#lookAtAddresses(view);
    this.#lookAtPorts(view);
    this.#lookAtLoads(view);
    this.#options.onView(view);
  }

  #break(rule: string, text: string): void {
    this.#options.report(new Violation(rule, text));
  }

  #lookAtChange({ kind, action, object, previous }: ChangeEvent): void {
    if (kind === 'ENDPOINT' && action === 'created') this.#lookAtEndpoint(object as Endpoint);
    if (kind === 'TASK') this.#lookAtJob(object as Task);
    if (kind !== 'TASK' || action !== 'updated') return;
    const task = object as Task;
    const before = previous as Task;
    const change = (from: string, to: string): string => `task ${task.id} went from ${from} to ${to}`;
    if (compareTaskStates(task.status.state, before.status.state) < 0) {
      this.#break('task states only grow', change(before.status.state, task.status.state));
    }
    if (compareTaskStates(task.desiredState, before.desiredState) < 0 && !isAdoptable(before)) {
      this.#break('task states only grow', `the desired state of ${change(before.desiredState, task.desiredState)}`);
    }
    if (before.nodeId !== '' && before.nodeId !== task.nodeId) {
      this.#break('a task stays on its node', change(before.nodeId, task.nodeId));
    }
  }

  /** What a job has done it does not do again, unless it is asked to by a new spec. */
  #lookAtJob(task: Task): void {
    const { serviceId, specVersion, status, createdAtMs } = task;
    const mode = this.#newest?.get('SERVICE', serviceId)?.spec.mode;
    if (mode === undefined || !isJob(mode)) return;
    const key = `${serviceId}.${task.slot} ${specVersion}`;
    const doneMs = this.#done.get(key);
    if (status.state === 'COMPLETE') this.#done.set(key, doneMs ?? this.#options.world.nowMs);
    else if (doneMs !== undefined && status.state === 'NEW' && this.#options.world.nowMs > doneMs + hearingMs)
      this.#break('a job runs once', `${task.id} does again what was done as ${key}, at ${createdAtMs}`);
  }

  /** Hosts that are there must have forgotten an address's last owner before it gets the next one. */
  #lookAtEndpoint(endpoint: Endpoint): void {
    const { id, networkId } = endpoint;
    const given = addressesOf(endpoint);
    for (const host of this.#options.hosts.filter((one) => this.#isThere(one))) {
      const known = host.upToDate.has(networkId) ? host.networks.get(networkId)?.endpoints : undefined;
      const isStale = (address: string): boolean => given.includes(address);
      const stale = known?.find((other) => other.id !== id && addressesOf(other).some(isStale));
      if (stale === undefined) continue;
      this.#break(
        'no address is given twice',
        `${given.join(' and ')} go to ${id} while ${host.nodeId} still knows ${stale.id}`,
      );
    }
  }

  /** Endpoints, also those that rest, and services share the addresses of a network. */
  #lookAtAddresses(view: View): void {
    const owners = new Map<string, string>();
    const take = (place: Pick<Endpoint, 'networkId' | 'ipv4' | 'ipv6'>, owner: string): void => {
      for (const address of addressesOf(place)) {
        const key = `${place.networkId} ${address}`;
        const other = owners.get(key);
        if (other !== undefined) this.#break('no address is given twice', `${key} belongs to ${other} and ${owner}`);
        owners.set(key, owner);
      }
    };
    for (const endpoint of view.list('ENDPOINT')) take(endpoint, endpoint.id);
    for (const { id, virtualAddresses } of view.list('SERVICE')) for (const one of virtualAddresses) take(one, id);
  }

  #lookAtPorts(view: View): void {
    const owners = new Map<string, string>();
    for (const { id, ports, removing } of view.list('SERVICE')) {
      for (const { protocol, publishedPort, mode } of removing ? [] : expandPorts(ports)) {
        if (mode === 'HOST' || publishedPort === 0) continue;
        const port = `${protocol} ${publishedPort}`;
        const other = owners.get(port);
        if (other !== undefined) this.#break('no port is given twice', `${port} belongs to ${other} and ${id}`);
        owners.set(port, id);
      }
    }
  }

  /** What the managers have put on each host, whatever the hosts themselves make of it. */
  #lookAtLoads(view: View): void {
    for (const { id, description } of view.list('NODE')) {
      const placed = view.tasksOfNode(id).filter(isPlaced);
      // A task that has not been released shares the room of the others in its slot.
      const waits = (task: Task): boolean =>
        task.desiredState !== 'RUNNING' && compareTaskStates(task.status.state, 'STARTING') < 0;
      const tasks = [...Map.groupBy(placed, ({ serviceId, slot }) => `${serviceId} ${slot}`).values()].flatMap((slot) =>
        slot.every(waits) ? slot.slice(0, 1) : slot.filter((task) => !waits(task)),
      );
      const nanoCpus = tasks.reduce((sum, task) => sum + task.spec.reservations.nanoCpus, 0);
      if (nanoCpus > description.resources.nanoCpus) {
        this.#break('no host is promised twice', `${nanoCpus / 1e9} CPUs of ${id} are reserved`);
      }
      const ports = tasks.flatMap((task) =>
        expandPorts(task.hostPorts).map((port) => `${port.protocol} ${port.publishedPort}`),
      );
      const twice = ports.find((port, at) => ports.indexOf(port) !== at);
      if (twice !== undefined) this.#break('no port is given twice', `two tasks on ${id} publish ${twice}`);
    }
  }

  #lookAtHosts(): void {
    const { world, hosts, isReachable, dateErrorMs } = this.#options;
    this.#hadWrongDate ||= dateErrorMs() > dateErrorMsMax;
    const violation = findDoubleRun(hosts.map((agent) => agent.running()));
    if (violation !== undefined) this.#options.report(violation);
    const slots = new Map<string, Task>();
    const addresses = new Map<string, Task>();
    for (const host of hosts) {
      if (!isReachable(host)) this.#reachableSince.set(host, Infinity);
      else if (this.#reachableSince.get(host) === Infinity) this.#reachableSince.set(host, world.nowMs);
      if (!isReachable(host)) continue;
      for (const task of host.running()) {
        for (const id of task.endpointIds) this.#lookAtUse(addresses, host.endpoints.get(id), task);
        if (this.#isThere(host)) this.#lookAtSlot(slots, task);
      }
    }
    world.after(periodMs, () => this.#lookAtHosts());
  }

  #isThere(host: SimulatedHost): boolean {
    const { world, isReachable } = this.#options;
    return isReachable(host) && world.nowMs >= (this.#reachableSince.get(host) ?? 0) + hearingMs;
  }

  #lookAtUse(users: Map<string, Task>, endpoint: Pick<Endpoint, 'ipv4' | 'ipv6'> | undefined, task: Task): void {
    for (const address of endpoint === undefined ? [] : addressesOf(endpoint)) {
      const other = users.get(address);
      users.set(address, task);
      if (other !== undefined && !this.#hadWrongDate)
        this.#break('no address is used twice', `${address} is used by ${other.id} and ${task.id}`);
    }
  }

  #lookAtSlot(slots: Map<string, Task>, task: Task): void {
    const service = this.#newest?.get('SERVICE', task.serviceId);
    const key = `${task.serviceId}.${task.slot === 0 ? task.nodeId : task.slot}`;
    const other = slots.get(key);
    slots.set(key, task);
    if (other === undefined || service?.spec.update.order === 'START_FIRST') return;
    // What the managers want to end may take a moment.
    const isEnding = [other, task].some((one) => this.#newest?.get('TASK', one.id)?.desiredState !== 'RUNNING');
    if (!isEnding) this.#break('one running task per slot', `${other.id} and ${task.id} both run as ${key}`);
  }
}
