import { setTimeout as sleep } from 'node:timers/promises';
import { countOption, Results } from './comparison.ts';
import { Replicas } from './docker-client.ts';
import { processesOf, total } from './process-usage.ts';
import { boxImage, withBothSystems, withSystem, type System } from './two-systems.ts';

/**
 * The proportional set size (PSS) of a manager and a worker with default settings, which include flows.
 * `idle` compares it with Swarm's, and `churn` follows it over many container starts.
 */

export const parts: readonly string[] = ['idle', 'churn'];
export const options: readonly string[] = ['seconds', 'starts'];

const layout = { hostCount: 2, managerCount: 1, privatePrograms: true };
const hosts = { worker: 'h2', manager: 'h1' };
const onWorker = { Placement: { Constraints: ['node.role==worker'] } };

async function sample(
  systems: readonly System[],
  role: keyof typeof hosts,
  state: string,
  results: Results,
): Promise<void> {
  for (let round = 0; round < 5; round++) {
    await sleep(500);
    for (const system of systems) {
      const processes = processesOf(system, hosts[role]);
      results.add(system, `${role}, ${state}: PSS, MiB`, total(processes, 'pssMiB'));
      results.add(system, `${role}, ${state}: of that anonymous`, total(processes, 'anonymousMiB'));
    }
  }
  const byName = Map.groupBy(
    systems.flatMap((system) => processesOf(system, hosts[role])),
    ({ name }) => name,
  );
  console.log(
    `${role}, ${state}: ${[...byName].map(([name, all]) => `${name} ${total(all, 'pssMiB').toFixed(1)}`).join(', ')}`,
  );
}

async function compareIdle(systems: readonly System[], seconds: number): Promise<void> {
  const results = new Results(systems);
  console.log(`Each state is sampled after ${seconds} s of idling.`);
  await sleep(seconds * 1000);
  await sample(systems, 'worker', 'no tasks', results);
  await sample(systems, 'manager', 'no tasks', results);
  for (const system of systems) await (await Replicas.create(system.api(hosts.manager), boxImage, onWorker)).scale(10);
  await sleep(seconds * 1000);
  await sample(systems, 'worker', '10 tasks', results);
  results.print();
}

/** Half of the containers are tasks on an overlay network, and half are `run --rm`. All run on the worker. */
async function churn(system: System, starts: number): Promise<void> {
  const batch = 10;
  const service = await Replicas.create(system.api(hosts.manager), boxImage, onWorker);
  let started = 0;
  for (let tenth = 1; tenth <= 10; tenth++) {
    for (; started < (starts * tenth) / 10; started += 2 * batch) {
      await service.scale(batch);
      const runs = Array.from({ length: batch }, () => system.api(hosts.worker).runAndRemove(boxImage));
      await Promise.all([service.scale(0), ...runs]);
    }
    await sleep(1000);
    const cells = Object.entries(hosts).map(([role, host]) => {
      const all = processesOf(system, host);
      const memory = `${total(all, 'pssMiB').toFixed(0)} MiB PSS, ${total(all, 'anonymousMiB').toFixed(0)} anonymous`;
      return `${role} ${memory}, ${total(all, 'descriptors')} descriptors`;
    });
    console.log(`${String(started).padStart(6)} starts: ${cells.join('; ')}`);
  }
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const wanted = selected.length === 0 ? parts : selected;
  const [seconds, starts] = [countOption(given, 'seconds', 65), countOption(given, 'starts', 5000)];
  if (wanted.includes('idle'))
    await withBothSystems({ ...layout, name: 'idle' }, (systems) => compareIdle(systems, seconds));
  if (wanted.includes('churn'))
    await withSystem('Tallship', { ...layout, name: 'churn' }, (system) => churn(system, starts));
}
