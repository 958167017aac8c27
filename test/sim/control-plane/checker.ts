import assert from 'node:assert/strict';
import type { Clock } from '../../../proto/base/index.ts';
import { compareTaskStates, occupiesNode, type Endpoint, type Task } from '../../../proto/model/index.ts';
import { isAdoptable } from '../../../proto/model/cluster/outage.ts';
import type { ChangeEvent, Store, Watcher } from '../../../manager/store/index.ts';
import type { SimulatedHost } from '../agent/host.ts';
import { findDoubleRun } from '../cluster/fence-rule.ts';
import { Violation } from '../violation.ts';

/** Watches a run for what must never happen, all the time and not only at its end. */
export class Checker {
  readonly violations: Violation[] = [];
  readonly #store: Store;
  readonly #agents: readonly SimulatedHost[];
  readonly #clock: Clock;
  readonly #periodMs: number;
  readonly #watcher: Watcher;
  readonly #done: Promise<void>;
  #cancel: () => void = () => undefined;

  constructor(store: Store, agents: readonly SimulatedHost[], clock: Clock, periodMs = 20) {
    this.#periodMs = periodMs;
    this.#store = store;
    this.#agents = agents;
    this.#clock = clock;
    this.#watcher = store.watch();
    this.#done = this.#follow();
    this.#lookAtHosts();
  }

  async stop(): Promise<void> {
    this.#cancel();
    this.#watcher.close();
    await this.#done;
    assert.deepEqual(
      this.violations.slice(0, 5).map(({ message }) => message),
      [],
    );
  }

  report(problem: string, rule = problem): void {
    this.violations.push(new Violation(rule, `at ${this.#clock.now()}: ${problem}`));
  }

  async #follow(): Promise<void> {
    for await (const { events } of this.#watcher) for (const event of events) this.#lookAtChange(event);
  }

  #lookAtChange({ kind, action, object, previous }: ChangeEvent): void {
    if (kind === 'TASK' && action === 'updated') this.#lookAtTask(object as Task, previous as Task);
    if (kind === 'ENDPOINT' && action === 'created') this.#lookAtEndpoint(object as Endpoint);
  }

  #lookAtTask(task: Task, previous: Task): void {
    const back = compareTaskStates(task.status.state, previous.status.state) < 0;
    if (back) this.report(`task ${task.id} went from ${previous.status.state} back to ${task.status.state}`);
    if (compareTaskStates(task.desiredState, previous.desiredState) < 0 && !isAdoptable(previous)) {
      this.report(
        `the desired state of task ${task.id} went from ${previous.desiredState} back to ${task.desiredState}`,
      );
    }
    if (previous.nodeId !== '' && previous.nodeId !== task.nodeId) this.report(`task ${task.id} changed its node`);
  }

  #lookAtEndpoint(endpoint: Endpoint): void {
    const others = this.#store.view().endpointsOfNetwork(endpoint.networkId);
    const twin = others.find((other) => other.id !== endpoint.id && other.ipv4 === endpoint.ipv4);
    if (twin !== undefined) this.report(`${endpoint.ipv4} was given to ${endpoint.id} and belongs to ${twin.id}`);
    // A host that was away is behind until it has asked again: addresses do not wait for the dead.
    for (const agent of this.#agents.filter((one) => one.isReachable && one.upToDate.has(endpoint.networkId))) {
      // Nor for one whose last task on the network has ended: it is being told to remove the network. A task that it has not received yet
      // does not count, because that task arrives after the removal, with the network's new endpoints.
      const assigned = this.#store.view().tasksOfNode(agent.nodeId).filter(occupiesNode);
      const tasks = assigned.filter(({ id }) => agent.tasks.has(id));
      if (!tasks.some(({ spec }) => spec.networks.some(({ network }) => network === endpoint.networkId))) continue;
      const known = agent.networks.get(endpoint.networkId)?.endpoints ?? [];
      const stale = known.find((other) => other.id !== endpoint.id && other.ipv4 === endpoint.ipv4);
      if (stale !== undefined) {
        this.report(`${endpoint.ipv4} was given to ${endpoint.id} while ${agent.nodeId} still knows ${stale.id}`);
      }
    }
  }

  /** One running task per slot, and one owner per address, over all hosts that the leader can hear. */
  #lookAtHosts(): void {
    // This runs fifty times in a simulated second, so it reads each host only once.
    const hosts = this.#agents.map((agent) => ({ agent, running: agent.running() }));
    const violation = findDoubleRun(hosts.map(({ running }) => running));
    if (violation !== undefined) this.report(violation.message, violation.checker);
    const slots = new Map<string, Task>();
    const addresses = new Map<string, Task>();
    for (const { agent, running } of hosts) {
      if (running.length === 0 || !agent.isReachable) continue;
      let endpoints: SimulatedHost['endpoints'] | undefined;
      for (const task of running) {
        this.#lookAtSlot(slots, task);
        for (const id of task.endpointIds) {
          endpoints ??= agent.endpoints;
          const address = endpoints.get(id)?.ipv4 ?? id;
          const owner = addresses.get(address);
          if (owner !== undefined) this.report(`${address} is used by ${owner.id} and ${task.id}`);
          addresses.set(address, task);
        }
      }
    }
    this.#cancel = this.#clock.after(this.#periodMs, () => this.#lookAtHosts());
  }

  #lookAtSlot(slots: Map<string, Task>, task: Task): void {
    const service = this.#store.view().get('SERVICE', task.serviceId);
    const key = `${task.serviceId}.${task.slot === 0 ? task.nodeId : task.slot}`;
    const other = slots.get(key);
    slots.set(key, task);
    if (other === undefined || service?.spec.update.order === 'START_FIRST') return;
    const stored = [other, task].map(({ id }) => this.#store.view().get('TASK', id));
    // A host that was away may need a moment to hear that its task was replaced.
    const wasAway = stored.some((one) => one?.desiredState !== 'RUNNING');
    // An automatic rebalance stops a task only once its replacement is healthy.
    const isRebalanced = stored.some((one) => one?.leaving === true && one.rebalancedAtMs !== undefined);
    if (!wasAway && !isRebalanced) this.report(`${other.id} and ${task.id} both run as ${key}`);
  }
}
