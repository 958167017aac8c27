import assert from 'node:assert/strict';
import { countOption, interleaved, pinClient, Results, watchClientLoad } from './comparison.ts';
import { Replicas, type DockerClient } from './docker-client.ts';
import { boxImage, withBothSystems, type System } from './two-systems.ts';

/**
 * The whole control plane beside Swarm's: Docker API on the leader's host, validation, store, and Raft with fsync on three managers.
 * The services have no replicas, so no containers compete for the CPU. Nodes and tasks are read afterwards, beside idle containers.
 */

export const options: readonly string[] = ['rounds'];

const serviceCount = 100;
const taskCount = 30;

type Operations = Record<string, (index: number) => Promise<unknown>>;

const specOf = (index: number, revision: string): object => ({
  Name: `service-${index}`,
  TaskTemplate: { ContainerSpec: { Image: boxImage, Env: [`REVISION=${revision}`] } },
  Mode: { Replicated: { Replicas: 0 } },
  EndpointSpec: { Mode: 'dnsrr' },
});

/** In this order they take each service through its life, and leave the cluster empty. */
async function serviceOperations(api: DockerClient): Promise<Operations> {
  const ids: string[] = [];
  const versions: number[] = [];
  return {
    'service create': async (index) => {
      ids[index] = (await api.call<{ ID: string }>('POST', '/services/create', specOf(index, 'a'))).ID;
    },
    'service list': async () => assert.equal((await api.call<object[]>('GET', '/services')).length, serviceCount),
    'service inspect': async (index) => {
      versions[index] = (
        await api.call<{ Version: { Index: number } }>('GET', `/services/${ids[index]}`)
      ).Version.Index;
    },
    'service update': (index) =>
      api.call('POST', `/services/${ids[index]}/update?version=${versions[index]}`, specOf(index, 'b')),
    'service remove': (index) => api.call('DELETE', `/services/${ids[index]}`),
  };
}

async function readOperations(api: DockerClient): Promise<Operations> {
  const [nodes, tasks] = [await api.nodes(), await api.call<{ ID: string }[]>('GET', '/tasks')];
  return {
    'node list': async () => assert.equal((await api.nodes()).length, nodes.length),
    'node inspect': (index) => api.call('GET', `/nodes/${nodes[index % nodes.length]?.ID}`),
    'task list': async () => assert.equal((await api.call<object[]>('GET', '/tasks')).length, taskCount),
    'task inspect': (index) => api.call('GET', `/tasks/${tasks[index % tasks.length]?.ID}`),
  };
}

async function measure(
  system: System,
  operationsOf: (api: DockerClient) => Promise<Operations>,
  clients: number,
  results: Results,
): Promise<void> {
  const leader = (await system.api('h1').nodes()).find(({ ManagerStatus }) => ManagerStatus?.Leader);
  for (const [name, operation] of Object.entries(await operationsOf(system.api(leader?.Description.Hostname ?? '')))) {
    const count = name === 'service list' ? 20 : serviceCount;
    const [start, load] = [performance.now(), watchClientLoad()];
    let next = 0;
    const client = async (): Promise<void> => {
      while (next < count) await operation(next++);
    };
    await Promise.all(Array.from({ length: clients }, client));
    results.add(system, `${name}, ${clients} at a time, per s`, (count * 1000) / (performance.now() - start), load());
  }
}

export function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const rounds = countOption(given, 'rounds', 21);
  return withBothSystems({ name: 'api', hostCount: 3, managerCount: 3 }, async (systems) => {
    const [warmUp, results] = [new Results(systems), new Results(systems)];
    const compare = async (operationsOf: typeof readOperations): Promise<void> => {
      using _pinned = pinClient();
      for (const system of interleaved(systems, 2)) await measure(system, operationsOf, 20, warmUp);
      for (const system of interleaved(systems, rounds))
        for (const clients of [1, 20]) await measure(system, operationsOf, clients, results);
    };
    await compare(serviceOperations);
    for (const system of systems) await (await Replicas.create(system.api('h1'), boxImage)).scale(taskCount);
    await compare(readOperations);
    console.log(`A list has ${serviceCount} services, 3 nodes or ${taskCount} tasks.`);
    results.print();
  });
}
