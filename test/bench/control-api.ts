import assert from 'node:assert/strict';
import { countOption, interleaved, pinClient, Results, watchClientLoad } from './comparison.ts';
import type { DockerClient } from './docker-client.ts';
import { boxImage, withBothSystems, type System } from './two-systems.ts';

/**
 * The whole control plane beside Swarm's: Docker API on the leader's host, validation, store, and Raft with fsync on three managers.
 * The services have no replicas, so no containers compete for the CPU.
 */

export const options: readonly string[] = ['rounds'];

const serviceCount = 100;

const specOf = (index: number, revision: string): object => ({
  Name: `service-${index}`,
  TaskTemplate: { ContainerSpec: { Image: boxImage, Env: [`REVISION=${revision}`] } },
  Mode: { Replicated: { Replicas: 0 } },
  EndpointSpec: { Mode: 'dnsrr' },
});

/** In this order they take each service through its life, and leave the cluster empty. */
function operations(api: DockerClient): Record<string, (index: number) => Promise<unknown>> {
  const ids: string[] = [];
  const versions: number[] = [];
  return {
    create: async (index) => {
      ids[index] = (await api.call<{ ID: string }>('POST', '/services/create', specOf(index, 'a'))).ID;
    },
    list: async () => assert.equal((await api.call<object[]>('GET', '/services')).length, serviceCount),
    inspect: async (index) => {
      versions[index] = (
        await api.call<{ Version: { Index: number } }>('GET', `/services/${ids[index]}`)
      ).Version.Index;
    },
    update: (index) =>
      api.call('POST', `/services/${ids[index]}/update?version=${versions[index]}`, specOf(index, 'b')),
    remove: (index) => api.call('DELETE', `/services/${ids[index]}`),
  };
}

async function measure(system: System, clients: number, results: Results): Promise<void> {
  const leader = (await system.api('h1').nodes()).find(({ ManagerStatus }) => ManagerStatus?.Leader);
  for (const [name, operation] of Object.entries(operations(system.api(leader?.Description.Hostname ?? '')))) {
    const count = name === 'list' ? 20 : serviceCount;
    const [start, load] = [performance.now(), watchClientLoad()];
    let next = 0;
    const client = async (): Promise<void> => {
      while (next < count) await operation(next++);
    };
    await Promise.all(Array.from({ length: clients }, client));
    results.add(
      system,
      `service ${name}, ${clients} at a time, per s`,
      (count * 1000) / (performance.now() - start),
      load(),
    );
  }
}

export function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const rounds = countOption(given, 'rounds', 5);
  return withBothSystems({ name: 'api', hostCount: 3, managerCount: 3 }, async (systems) => {
    using _pinned = pinClient();
    const [warmUp, results] = [new Results(systems), new Results(systems)];
    for (const system of interleaved(systems, 2)) await measure(system, 20, warmUp);
    for (const system of interleaved(systems, rounds))
      for (const clients of [1, 20]) await measure(system, clients, results);
    console.log(`A list has ${serviceCount} services.`);
    results.print();
  });
}
