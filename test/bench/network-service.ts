import { setTimeout as sleep } from 'node:timers/promises';
import { hostNames, initOf, mainAddress, routerName, until } from '../../deploy/lab/index.ts';
import { idleCommand } from './docker-client.ts';
import { watchName, type End, type Path } from './network-paths.ts';
import { boxImage, type System } from './two-systems.ts';

/** A service on an overlay network, made and watched through the API that both systems share. */

interface NamespaceEnd extends End {
  /** The network namespace's path on this machine. */
  readonly namespace: string;
}

export interface ServicePath extends Path {
  readonly server: NamespaceEnd;
  readonly client: NamespaceEnd;
}

interface Task extends NamespaceEnd {
  readonly containerId: string;
  readonly address: string;
  readonly startedMs: number;
}

interface ContainerView {
  readonly Id: string;
  readonly State: { readonly Pid: number; readonly StartedAt: string };
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>> };
}

const serviceName = 'bench-net';
export const trafficPort = 9000;
const publishedPort = 9001;
const spec = {
  Name: serviceName,
  TaskTemplate: {
    ContainerSpec: { Image: boxImage, Args: idleCommand },
    Networks: [{ Target: 'bench' }],
    RestartPolicy: { Condition: 'none' },
  },
  // A virtual address and ports of all nodes need IPVS in Swarm, which not every kernel has.
  EndpointSpec: {
    Mode: 'dnsrr',
    Ports: [{ Protocol: 'tcp', TargetPort: trafficPort, PublishedPort: publishedPort, PublishMode: 'host' }],
  },
};
const ofService = encodeURIComponent(JSON.stringify({ label: [`com.docker.swarm.service.name=${serviceName}`] }));
/** A change that comes before the watcher looks would count as done at once. */
const watcherStartMs = 1000;
const withReplicas = (count: number): object => ({ ...spec, Mode: { Replicated: { Replicas: count } } });

export class NetworkService {
  readonly #system: System;

  constructor(system: System) {
    this.#system = system;
  }

  async create(): Promise<void> {
    await this.#call('h1', 'POST', '/networks/create', { Name: 'bench', Driver: 'overlay', Attachable: true });
    await this.#call('h1', 'POST', '/services/create', withReplicas(2));
    await this.#settled(2);
  }

  /** Milliseconds from a third task's start, on a host of its own, until a container of another host finds it by name. */
  async timeNewName(): Promise<number> {
    const [watcher] = await this.#settled(2);
    const path = `/services/${serviceName}`;
    const { Version } = await this.#call<{ Version: { Index: number } }>('h1', 'GET', path);
    const known = this.#watch(watcher, 3);
    await sleep(watcherStartMs);
    await this.#call('h1', 'POST', `${path}/update?version=${Version.Index}`, withReplicas(3));
    const foundMs = await known;
    return foundMs - Math.max(...(await this.#settled(3)).map(({ startedMs }) => startedMs));
  }

  /** Milliseconds from a task's kill until a container of another host no longer finds it. */
  async timeLostName(): Promise<number> {
    const [watcher, victim] = await this.#settled(3);
    const gone = this.#watch(watcher, 2);
    await sleep(watcherStartMs);
    const killedMs = Date.now();
    await this.#call(victim.host, 'POST', `/containers/${victim.containerId}/kill`);
    return (await gone) - killedMs;
  }

  /**
   * Ways between two hosts of one subnet. On the way to the other subnet the lab's router cuts what tunnels carry into
   * single packets, which costs either system more than all the rest.
   */
  async paths(): Promise<ServicePath[]> {
    const tasks = await this.#settled(3);
    const on = (host: string): Task => {
      const task = tasks.find((each) => each.host === host);
      if (task === undefined) throw new Error(`${host} runs no task`);
      return task;
    };
    const [server, client] = [on('h1'), on('h3')];
    const hostOf = ({ host }: Task): NamespaceEnd => ({
      host,
      enter: [],
      namespace: `${this.#system.root(host)}/proc/1/ns/net`,
    });
    const outside = { server: hostOf(server), client: hostOf(client) };
    const router = {
      host: routerName,
      enter: [],
      namespace: `/proc/${await initOf(this.#system.lab, routerName)}/ns/net`,
    };
    const address = mainAddress(server.host);
    return [
      { name: 'loopback', server: router, client: router, address: '127.0.0.1', port: trafficPort },
      { name: 'hosts', ...outside, address, port: trafficPort },
      { name: 'overlay', server, client, address: server.address, port: trafficPort },
      { name: 'published port', server, client: outside.client, address, port: publishedPort },
    ];
  }

  #watch(end: End, count: number): Promise<number> {
    return watchName(this.#system.lab, end, `tasks.${serviceName}`, count);
  }

  #settled(count: number): Promise<readonly [Task, Task, ...Task[]]> {
    const all = async () => {
      const [first, second, ...others] = await this.#tasks();
      if (first === undefined || second === undefined || others.length !== count - 2) return undefined;
      return [first, second, ...others] as const;
    };
    return until(`${count} containers run`, all, { timeoutMs: 60_000, pauseMs: 100 });
  }

  async #tasks(): Promise<Task[]> {
    const lists = await Promise.all(
      hostNames(this.#system.lab.spec).map(async (host) => {
        const all = await this.#call<{ Id: string }[]>(host, 'GET', `/containers/json?filters=${ofService}`);
        const views = all.map(({ Id }) => this.#call<ContainerView>(host, 'GET', `/containers/${Id}/json`));
        return (await Promise.all(views)).map((view) => taskOf(this.#system, host, view));
      }),
    );
    return lists.flat().filter(({ address }) => address !== '');
  }

  #call<Answer>(host: string, method: string, path: string, body?: object): Promise<Answer> {
    return this.#system.api(host).call(method, path, body);
  }
}

function taskOf(system: System, host: string, { Id, State, NetworkSettings }: ContainerView): Task {
  return {
    host,
    enter: ['nsenter', '-t', String(State.Pid), '-n'],
    namespace: `${system.root(host)}/proc/${State.Pid}/ns/net`,
    containerId: Id,
    address: NetworkSettings.Networks['bench']?.IPAddress ?? '',
    startedMs: Date.parse(State.StartedAt),
  };
}
