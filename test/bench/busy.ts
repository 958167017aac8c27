import { waitUntilIdle } from './cluster.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { Replicas } from './docker-client.ts';
import { loads, underLoad } from './loads.ts';
import { boxImage, withBothSystems, type System } from './two-systems.ts';

/** Scales a service on idle managers, and again while containers use all of their CPU, beside Docker Swarm. */

export const options: readonly string[] = ['rounds', 'tasks', 'hosts'];

const load = { script: loads.cpu, containersPerHost: 2 };

async function compare(systems: readonly System[], rounds: number, tasks: number): Promise<void> {
  const results = new Results(systems);
  const sides = await Promise.all(
    systems.map(async (system) => {
      const service = await Replicas.create(system.api('h1'), boxImage);
      // The first tasks bring the image to every host.
      await service.scale(2 * system.lab.spec.hostCount);
      await service.scale(0);
      await waitUntilIdle(system);
      return { system, service };
    }),
  );
  for (const { system, service } of interleaved(sides, rounds)) {
    const upAndDown = async (): Promise<{ up: number; down: number }> => ({
      up: await service.scale(tasks),
      down: await service.scale(0),
    });
    const idle = await upAndDown();
    await waitUntilIdle(system);
    const busy = await underLoad(system, load, upAndDown);
    await waitUntilIdle(system);
    for (const [direction, row] of [
      ['up', `scale 0 to ${tasks}`],
      ['down', `scale ${tasks} to 0`],
    ] as const) {
      results.add(system, `${row}, idle, s`, idle[direction] / 1000);
      results.add(system, `${row}, busy, s`, busy[direction] / 1000);
      results.add(system, `${row}, busy / idle`, busy[direction] / idle[direction]);
    }
  }
  results.print();
  console.log("Target: busy / idle is at most 1.5, and below Swarm's.");
}

export function run(_: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const [rounds, tasks] = [countOption(given, 'rounds', 5), countOption(given, 'tasks', 30)];
  const hostCount = countOption(given, 'hosts', 3);
  return withBothSystems({ name: 'busy', hostCount, managerCount: hostCount }, (systems) =>
    compare(systems, rounds, tasks),
  );
}
