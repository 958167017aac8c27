import { Metadata } from '@grpc/grpc-js';
import { digestsOf, FeedReplica } from '../../../agent/worker/feed-replica.ts';
import { renewLease } from '../../../agent/worker/task-lease.ts';
import type { Clock, Random } from '../../../proto/base/index.ts';
import type { AgentMessage } from '../../../proto/gen/tallship/v1/AgentMessage.ts';
import type { AgentMessageInput } from '../../../proto/gen/tallship/v1/AgentMessage.ts';
import type { Assignments } from '../../../proto/gen/tallship/v1/Assignments.ts';
import type { ManagerMessage } from '../../../proto/gen/tallship/v1/ManagerMessage.ts';
import type { NetworkState, NetworkStateInput } from '../../../proto/gen/tallship/v1/NetworkState.ts';
import type { NodeDescriptionInput } from '../../../proto/gen/tallship/v1/NodeDescription.ts';
import type { TaskState } from '../../../proto/gen/tallship/v1/TaskState.ts';
import {
  compareTaskStates,
  isEqual,
  isFinal,
  meshNetworkId,
  type Endpoint,
  type Task,
} from '../../../proto/model/index.ts';
import { contentCapability } from '../../../proto/model/content.ts';
import { formatCapability } from '../../../proto/model/format.ts';
import { fenceCapability, isFenced } from '../../../proto/model/outage.ts';
import { decode, encode, type CallContext, type Implementation } from '../../../proto/rpc/index.ts';
import { SimulatedDisk } from './disk.ts';
import { Pipe } from './pipe.ts';

export interface AgentOptions {
  readonly nodeId: string;
  readonly address: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly dispatcher: () => Implementation<'Dispatcher'>;
  /** What becomes of a container that was started, and of one that runs; `RUNNING` when all is well. */
  readonly fate: (task: Task) => TaskState;
  /** A container that served is stopped at this moment. */
  readonly onStop: (task: Task) => void;
}

const stepMsMax = 200;
const reconnectMs = 300;
/** From hearing of a network's new state to having it in the kernel. */
const programMsMax = 300;
const way: readonly TaskState[] = ['ACCEPTED', 'PREPARING', 'TASK_READY', 'STARTING', 'RUNNING'];

/** An agent without containers: it follows the protocol as the real one does, in virtual time. */
export class SimulatedAgent {
  /** Changes when the host rejoins. Its first id remains its hostname. */
  nodeId: string;
  readonly address: string;
  readonly disk = new SimulatedDisk();
  /** Tasks as this host knows them, with its own statuses. */
  readonly tasks = new Map<string, Task>();
  readonly endpoints = new Map<string, Endpoint>();
  /** What the kernel of this host has of each network; version 0 before the first programming. */
  readonly networks = new Map<string, NetworkState>();
  /** Networks whose state has arrived since the session began. */
  readonly upToDate = new Set<string>();
  capabilities = ['vxlan', 'macvlan', contentCapability, fenceCapability, formatCapability];
  readonly #options: AgentOptions;
  /** Every third host speaks the protocol without feeds. */
  readonly #hasFeeds: boolean;
  readonly #replicas = new Map<string, FeedReplica>();
  /** Lease deadlines by task id; 0 until the first grant. */
  readonly #deadlines = new Map<string, number>();
  #stream: { readonly up: Pipe<AgentMessage>; readonly abort: AbortController } | undefined;
  /** Published ports that this host leads to its tasks. */
  #meshVersion = 0;
  #described: NodeDescriptionInput = {};
  #isOn = false;
  #isCut = false;
  /** What TCP sends again until the link is back or the session has ended. */
  readonly #underway: (() => void)[] = [];
  /** Timers of an earlier life do nothing. */
  #life = 0;

  constructor(options: AgentOptions) {
    this.nodeId = options.nodeId;
    this.address = options.address;
    this.#options = options;
    this.#hasFeeds = Number(options.address.split('.').at(-1)) % 3 !== 0;
  }

  powerOn(): void {
    this.#isOn = true;
    this.#life += 1;
    this.#connect();
  }

  /** Containers end at once, nobody is told; what is on disk stays. */
  powerOff(): void {
    this.#isOn = false;
    this.#life += 1;
    this.#disconnect();
    for (const [id, task] of this.tasks) {
      if (isFinal(task.status.state)) continue;
      this.tasks.set(id, { ...task, status: { ...task.status, state: 'FAILED', error: 'the host lost power' } });
    }
  }

  /** The agent ends and is started again after a while; containers run on. */
  restart(awayMs: number): void {
    this.#life += 1;
    this.#disconnect();
    this.#later(awayMs, () => this.#connect());
  }

  /** The host runs on, but nothing gets through. */
  cut(isCut: boolean): void {
    this.#isCut = isCut;
    for (const deliver of isCut ? [] : this.#underway.splice(0)) deliver();
  }

  get isOn(): boolean {
    return this.#isOn;
  }

  get isReachable(): boolean {
    return this.#isOn && !this.#isCut;
  }

  running(): Task[] {
    return [...this.tasks.values()].filter((task) => task.status.state === 'RUNNING');
  }

  /** New connections to the task's addresses may still begin here. */
  sendsTo(task: Task): boolean {
    const known = [...this.networks.values()].flatMap((network) => network.endpoints);
    return this.isReachable && known.some((endpoint) => endpoint.ready && task.endpointIds.includes(endpoint.id));
  }

  #connect(): void {
    if (!this.#isOn) return;
    if (this.#isCut) return this.#later(reconnectMs, () => this.#connect());
    const up = new Pipe<AgentMessage>();
    const down = new Pipe<ManagerMessage>();
    const abort = new AbortController();
    this.#stream = { up, abort };
    const stream = {
      write: (message: object) => {
        // Sent bytes do not share objects.
        const copy = decode('ManagerMessage', encode('ManagerMessage', message));
        this.#carry(() => void down.write(copy));
        return Promise.resolve();
      },
      [Symbol.asyncIterator]: () => up,
    };
    const context = this.#context(abort.signal);
    const reconnect = (): void => {
      down.end();
      if (this.#stream?.up !== up) return;
      this.#stream = undefined;
      this.upToDate.clear();
      this.#later(reconnectMs, () => this.#connect());
    };
    this.#options.dispatcher().Session(stream, context).then(reconnect, reconnect);
    const { address } = this.#options;
    this.#described = this.#describe();
    const feeds = this.#hasFeeds ? { feeds: { digests: digestsOf(this.#replicas) } } : {};
    this.#send({ hello: { address, vtepAddress: address, description: this.#described, ...feeds } });
    void this.#read(down);
  }

  #describe(): NodeDescriptionInput {
    const platform = { os: 'linux', architecture: 'amd64' };
    const resources = { nanoCpus: 4e9, memoryBytes: 4 * 2 ** 30 };
    return {
      hostname: this.#options.nodeId,
      platform,
      resources,
      capabilities: this.capabilities,
      storage: this.disk.inventory(),
    };
  }

  /** Sends the inventory if the disk has changed. */
  reportDisk(): void {
    const description = this.#describe();
    if (!isEqual(description, this.#described)) this.#send({ description });
    this.#described = description;
  }

  #disconnect(): void {
    this.#stream?.abort.abort();
    this.#stream?.up.end();
    this.#stream = undefined;
    this.upToDate.clear();
  }

  #context(signal: AbortSignal): CallContext {
    const peer = { nodeId: this.nodeId, role: 'worker', clusterId: 'c' } as const;
    return { peer, signal, metadata: new Metadata(), address: this.#options.address };
  }

  #carry(deliver: () => void): void {
    if (this.#isCut) this.#underway.push(deliver);
    else deliver();
  }

  #send(message: AgentMessageInput): void {
    const up = this.#stream?.up;
    const copy = decode('AgentMessage', encode('AgentMessage', message));
    this.#carry(() => void up?.write(copy));
  }

  #later(delayMs: number, step: () => void): void {
    const life = this.#life;
    this.#options.clock.after(delayMs, () => {
      if (life === this.#life) step();
    });
  }

  async #read(messages: Pipe<ManagerMessage>): Promise<void> {
    const life = this.#life;
    for await (const message of messages) {
      if (life !== this.#life) return;
      if (message.welcome !== undefined) {
        const mine = this.#stream;
        const beat = (): void => {
          if (this.#stream !== mine) return;
          const networks = [...this.networks.values()].map(({ networkId, version }) => ({ networkId, version }));
          this.#send({
            heartbeat: { networks: [...networks, { networkId: meshNetworkId, version: this.#meshVersion }] },
          });
          this.#later(1000, beat);
        };
        beat();
        this.#send({ reports: [...this.tasks.values()].map(({ id, status }) => ({ taskId: id, status })) });
      }
      if (message.node?.storageRequest !== undefined) {
        this.disk.handle(message.node.storageRequest);
        this.reportDisk();
      }
      if (message.assignments !== undefined) this.#assign(message.assignments);
      for (const { networkId, version } of message.heartbeat?.networks ?? []) {
        if ((this.networks.get(networkId)?.version ?? 0) < version) this.#fetch(networkId);
      }
    }
  }

  #fetch(networkId: string): void {
    const session = this.#stream;
    const { signal } = session?.abort ?? new AbortController();
    const answer = this.#options.dispatcher().GetNetworkState({ networkId }, this.#context(signal));
    answer.then(
      (state) => {
        const copy = copyState(state);
        this.#later(this.#options.random() * programMsMax, () => session === this.#stream && this.#program(copy));
      },
      () => this.#later(reconnectMs, () => this.networks.has(networkId) && this.#fetch(networkId)),
    );
  }

  #program(state: NetworkState): void {
    const known = this.networks.get(state.networkId);
    if (known === undefined || known.version > state.version) return;
    this.networks.set(state.networkId, state);
    this.upToDate.add(state.networkId);
  }

  #receiveFeeds({ feeds }: Assignments): void {
    const session = this.#stream;
    for (const id of this.#replicas.keys()) if (!this.networks.has(id)) this.#replicas.delete(id);
    for (const update of feeds.filter(({ feed }) => this.networks.has(feed))) {
      const replica = this.#replicas.get(update.feed) ?? new FeedReplica();
      this.#replicas.set(update.feed, replica);
      replica.receive(update);
      const state = replica.toNetworkState(update.feed);
      this.#later(this.#options.random() * programMsMax, () => {
        if (session === this.#stream && this.#replicas.get(update.feed) === replica) this.#program(state);
      });
    }
  }

  #assign(assignments: Assignments): void {
    const { complete, tasks, removedTaskIds, networks, removedNetworkIds, feeds } = assignments;
    const published = assignments.published ?? feeds.find(({ feed }) => feed === meshNetworkId);
    if (published !== undefined) {
      this.#later(
        this.#options.random() * programMsMax,
        () => (this.#meshVersion = Math.max(this.#meshVersion, published.version)),
      );
    }
    for (const endpoint of assignments.endpoints) this.endpoints.set(endpoint.id, endpoint);
    for (const { id } of networks) {
      if (!this.networks.has(id)) this.networks.set(id, copyState({ networkId: id }));
      if (!this.#hasFeeds) this.#fetch(id);
    }
    const named = new Set([...tasks, ...networks].map(({ id }) => id));
    const unnamed = (known: Iterable<string>): string[] => [...known].filter((id) => complete && !named.has(id));
    for (const id of [...removedNetworkIds, ...unnamed(this.networks.keys())]) this.networks.delete(id);
    this.#receiveFeeds(assignments);
    for (const id of [...removedTaskIds, ...unnamed(this.tasks.keys())]) this.tasks.delete(id);
    for (const task of tasks) {
      const known = this.tasks.get(task.id);
      this.tasks.set(task.id, known === undefined ? task : { ...task, status: known.status });
      this.#step(task.id);
    }
  }

  /** Takes a task one state further after a while, for as long as it is to go on. */
  #step(id: string): void {
    this.#later(this.#options.random() * stepMsMax, () => {
      const task = this.tasks.get(id);
      if (task === undefined || isFinal(task.status.state)) return;
      const isWanted = compareTaskStates(task.desiredState, 'RUNNING') <= 0;
      const next = isWanted ? this.#next(task) : 'SHUTDOWN';
      if (next === undefined || next === task.status.state) return;
      if (task.status.state === 'RUNNING' && next === 'SHUTDOWN') this.#options.onStop(task);
      const changed = { ...task.status, state: next, healthy: next === 'RUNNING', message: next.toLowerCase() };
      this.tasks.set(id, { ...task, status: changed });
      this.#send({ reports: [{ taskId: id, status: changed }] });
      this.#step(id);
    });
  }

  #hasLease(taskId: string): boolean {
    if (!this.#deadlines.has(taskId)) this.#acquireLease(taskId);
    return (this.#deadlines.get(taskId) ?? 0) > this.#options.clock.now();
  }

  #acquireLease(taskId: string): void {
    const { clock, dispatcher } = this.#options;
    this.#deadlines.set(taskId, 0);
    const stop = renewLease({
      clock,
      uptimeMs: () => clock.now(),
      request: async () => {
        if (this.#stream === undefined || this.#isCut) throw new Error('not connected to the leader');
        const lease = await dispatcher().RenewLease({ taskId }, this.#context(this.#stream.abort.signal));
        return decode('Lease', encode('Lease', lease));
      },
      extend: (deadlineMs) => {
        this.#deadlines.set(taskId, deadlineMs);
        if (this.tasks.get(taskId)?.status.state === 'TASK_READY') this.#step(taskId);
      },
      onRefusal: () => undefined,
    });
    this.#watchLease(taskId, stop);
  }

  /** The container's watchdog, which runs on while the agent is away. */
  #watchLease(taskId: string, onEnd: () => void): void {
    const task = this.tasks.get(taskId);
    if (task === undefined || isFinal(task.status.state)) return onEnd();
    if (task.status.state !== 'TASK_READY' && !this.#hasLease(taskId)) {
      const status = { ...task.status, state: 'FAILED', healthy: false, error: 'fenced: its lease expired' } as const;
      this.tasks.set(taskId, { ...task, status });
      this.#send({ reports: [{ taskId, status }] });
    }
    this.#options.clock.after(1000, () => this.#watchLease(taskId, onEnd));
  }

  #next(task: Task): TaskState | undefined {
    const { state } = task.status;
    if (state === 'PREPARING') {
      const isPrepared = task.spec.container.image !== 'unpullable' && this.disk.prepare(task, this.#options.nodeId);
      this.reportDisk();
      if (!isPrepared) return 'REJECTED';
    }
    if (state === 'TASK_READY' && task.desiredState === 'TASK_READY') return undefined;
    if (state === 'TASK_READY' && isFenced(task) && !this.#hasLease(task.id)) return undefined;
    if (state === 'STARTING' || state === 'RUNNING') return this.#options.fate(task);
    return way.find((one) => compareTaskStates(one, state) > 0);
  }
}

/** Sent bytes do not share objects. */
function copyState(state: NetworkStateInput): NetworkState {
  return decode('NetworkState', encode('NetworkState', state));
}
