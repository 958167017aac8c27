import { setTimeout as sleep } from 'node:timers/promises';
import { countOption, interleaved, Results, watchClientLoad } from './comparison.ts';
import { Replicas } from './docker-client.ts';
import { boxImage, withBothSystems, type System } from './two-systems.ts';

/** Scales a service on three hosts, beside Docker Swarm. */

export const options: readonly string[] = ['rounds', 'tasks'];

/** Cleanup continues after tasks are reported as stopped, and must not fall into the other system's turn. */
export async function waitUntilIdle(system: System): Promise<void> {
  const periodMs = 250;
  // Allow for the hosts' own use, because 20 idle hosts take nearly a third of a core.
  const idleCores = 0.14 + 0.02 * system.lab.spec.hostCount;
  for (let attempt = 0; attempt < 60; attempt++) {
    const before = system.cpuMs();
    await sleep(periodMs);
    if (system.cpuMs() - before < periodMs * idleCores) return;
  }
}

async function compare(systems: readonly System[], rounds: number, tasks: number): Promise<void> {
  const results = new Results(systems);
  const sides = await Promise.all(
    systems.map(async (system) => {
      const service = await Replicas.create(system.api('h1'), boxImage);
      // The first tasks bring the image to every host.
      await service.scale(6);
      await service.scale(0);
      await waitUntilIdle(system);
      return { system, service };
    }),
  );
  for (const [count, repeats] of [
    [1, 5],
    [tasks, rounds],
  ] as const) {
    for (const { system, service } of interleaved(sides, repeats)) {
      const cpuBefore = system.cpuMs();
      for (const target of [count, 0]) {
        const load = watchClientLoad();
        results.add(system, `scale ${count - target} to ${target}, s`, (await service.scale(target)) / 1000, load());
      }
      await waitUntilIdle(system);
      results.add(system, `scale to ${count} and back, CPU s`, (system.cpuMs() - cpuBefore) / 1000);
    }
  }
  results.print();
}

export function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const [rounds, tasks] = [countOption(given, 'rounds', 3), countOption(given, 'tasks', 100)];
  return withBothSystems({ name: 'cluster', hostCount: 3, managerCount: 3 }, (systems) =>
    compare(systems, rounds, tasks),
  );
}
