import { writeFileSync } from 'node:fs';
import { exec, hostNames, until } from '../../deploy/lab/index.ts';
import { releasePrograms } from '../e2e/bundles.ts';
import { countBare, prepareBare, startBare } from './bare-containers.ts';
import { waitUntilIdle } from './cluster.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { Replicas } from './docker-client.ts';
import { peerFile } from './newest-peers.ts';
import { userMsOf } from './process-usage.ts';
import { boxImage, withSystem, type System } from './two-systems.ts';

/** Scales a Compose service up twice on new hosts, beside an earlier release, Docker Swarm, and bare conmon and crun. A part selects one peer, or none. */

export const parts: readonly string[] = ['release', 'swarm', 'bare', 'alone', 'together'];
export const options: readonly string[] = ['hosts', 'tasks', 'rounds', 'image'];

const baseline = '0bbc13b6';
/** The tasks are listed rarely, because the daemon that answers is being measured. */
const pollMs = 250;
const scalingMsMax = 900_000;
const daemons = new Set(['tsagent', 'dockerd', 'containerd']);

interface Side {
  readonly name: string;
  readonly kind: System['name'];
  readonly layout?: { readonly programs: string };
  readonly measure?: typeof measure;
  /** Each round's first and second scaling. */
  readonly rounds: (readonly Scaling[])[];
}

interface Scaling {
  readonly seconds: number;
  readonly cpuMsPerTask: number;
  /** The daemons' time in user mode. For Tallship, this is the agents' JavaScript with its compilation and garbage collection. */
  readonly daemonMsPerTask?: number;
}

async function deploy(system: System): Promise<Replicas> {
  const isSwarm = system.name === 'Swarm';
  // Swarm's virtual IPs and routing mesh need IPVS, which many kernels lack. So each of its tasks publishes a free port of its host.
  const network = isSwarm
    ? { ports: [{ target: 80, mode: 'host' }], deploy: { endpoint_mode: 'dnsrr' } }
    : { ports: ['8080:80'] };
  const web = { image: boxImage, init: true, command: ['httpd', '-f', '-p', '80', '-h', '/etc'], ...network };
  const file = '/run/compose.yaml';
  writeFileSync(system.root('h1') + file, JSON.stringify({ services: { web } }));
  await exec(system.lab, 'h1', [isSwarm ? peerFile('usr/bin/docker') : 'tsctl', 'stack', 'deploy', '-c', file, 'app']);
  const service = await Replicas.find(system.api('h1'), 'app_web');
  // Docker's deploy returns at once.
  const isRunning = async (): Promise<true | undefined> =>
    (await service.tasks()).some(({ Status }) => Status.State === 'running') || undefined;
  await until('the first task runs', isRunning, { timeoutMs: 60_000, pauseMs: pollMs });
  return service;
}

function daemonMs(system: System): number {
  return hostNames(system.lab.spec).reduce((sum, host) => sum + userMsOf(system, host, daemons), 0);
}

/** `start` brings the number of containers from 1 to `tasks`, and returns the milliseconds that it took. */
async function scaleUp(system: System, tasks: number, start: () => Promise<number>): Promise<Scaling> {
  await waitUntilIdle(system);
  const [daemonBefore, cpuBefore] = [daemonMs(system), system.cpuMs()];
  const seconds = (await start()) / 1000;
  await waitUntilIdle(system);
  return {
    seconds,
    cpuMsPerTask: (system.cpuMs() - cpuBefore) / (tasks - 1),
    daemonMsPerTask: (daemonMs(system) - daemonBefore) / (tasks - 1),
  };
}

/** Swarm scales only once, because it takes several times as long, and only Tallship's two scalings are compared with each other. */
async function measure(system: System, tasks: number): Promise<Scaling[]> {
  const service = await deploy(system);
  const start = (): Promise<number> => service.scale(tasks, pollMs, scalingMsMax);
  const first = await scaleUp(system, tasks, start);
  if (system.name === 'Swarm') return [first];
  await service.scale(1, pollMs);
  return [first, await scaleUp(system, tasks, start)];
}

/** Tallship runs one task on each host, from which the bare containers take their spec and their files. */
async function measureBare(system: System, tasks: number): Promise<Scaling[]> {
  const hosts = hostNames(system.lab.spec);
  await (await deploy(system)).scale(hosts.length, pollMs);
  for (const [at, host] of hosts.entries())
    await prepareBare(system, host, Math.floor((tasks - 1 + at) / hosts.length));
  const scaling = await scaleUp(system, tasks, async () => {
    const startMs = performance.now();
    await Promise.all(hosts.map((host) => startBare(system, host)));
    return performance.now() - startMs;
  });
  const counts = await Promise.all(hosts.map((host) => countBare(system, host)));
  const running = counts.reduce((sum, count) => sum + count, 0);
  if (running !== tasks - 1) throw new Error(`${running} of ${tasks - 1} bare containers run`);
  // Nothing is pulled or warmed up, so one result stands beside both of Tallship's scalings.
  const result = { seconds: scaling.seconds, cpuMsPerTask: scaling.cpuMsPerTask };
  return [result, result];
}

function rowsOf({ seconds, cpuMsPerTask, daemonMsPerTask }: Scaling): [row: string, value: number][] {
  const rows: [string, number][] = [
    ['time, s', seconds],
    ['CPU for a task, ms', cpuMsPerTask],
  ];
  return daemonMsPerTask === undefined ? rows : [...rows, ["daemons' user CPU for a task, ms", daemonMsPerTask]];
}

/** Prints two series of scalings side by side, if both were measured. */
function compare(...columns: readonly (readonly [Side, 'first' | 'second'])[]): void {
  const series = columns.map(([{ name, rounds }, time]) => ({
    name: `${name}, ${time}`,
    scalings: rounds.flatMap((round) => round[time === 'first' ? 0 : 1] ?? []),
  }));
  if (series.some(({ scalings }) => scalings.length === 0)) return;
  const results = new Results(series);
  const isShared = (row: string): boolean =>
    series.every(({ scalings }) => scalings.flatMap(rowsOf).some(([own]) => own === row));
  for (const one of series)
    for (const [row, value] of one.scalings.flatMap(rowsOf)) if (isShared(row)) results.add(one, row, value);
  results.print();
}

/**
 * Scales both clusters at the same moments. The machine's speed drifts by more between two turns than the releases differ, and here the
 * drift affects both alike.
 */
async function compareTogether(systems: readonly System[], tasks: number, rounds: number): Promise<void> {
  const names = ['working tree', baseline];
  const sides = await Promise.all(
    systems.map(async (system, at) => ({ name: names[at] ?? '', system, service: await deploy(system) })),
  );
  const results = new Results(sides);
  for (let round = 0; round < rounds; round++) {
    await Promise.all(sides.map(({ service }) => service.scale(1, pollMs)));
    await Promise.all(systems.map(waitUntilIdle));
    await Promise.all(
      sides.map(async (side) => {
        const scaling = await scaleUp(side.system, tasks, () => side.service.scale(tasks, pollMs, scalingMsMax));
        for (const [row, value] of rowsOf(scaling)) results.add(side, row, value);
      }),
    );
  }
  results.print();
}

async function pullEverywhere(system: System): Promise<void> {
  for (const host of hostNames(system.lab.spec))
    await system.api(host).follow('POST', `/images/create?fromImage=${boxImage}`);
}

export async function run(chosen: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const [hostCount, tasks] = [countOption(given, 'hosts', 3), countOption(given, 'tasks', 200)];
  const [rounds, image] = [countOption(given, 'rounds', 5), given.get('image') ?? 'absent'];
  if (tasks < 2) throw new Error('tasks must be at least 2');
  if (!['absent', 'present'].includes(image)) throw new Error('image must be absent or present');
  const size = { hostCount, managerCount: hostCount < 3 ? 1 : 3 };
  if (chosen.includes('together')) {
    const release = { name: 'release', ...size, programs: await releasePrograms(baseline) };
    await withSystem('Tallship', { name: 'up', ...size }, (own) =>
      withSystem('Tallship', release, async (peer) => {
        if (image === 'present') await Promise.all([own, peer].map(pullEverywhere));
        await compareTogether([own, peer], tasks, rounds);
      }),
    );
    if (chosen.length === 1) return;
  }
  const wanted = chosen.length === 0 ? parts : chosen;
  const own: Side = { name: 'working tree', kind: 'Tallship', rounds: [] };
  const peers: Side[] = [];
  if (wanted.includes('release'))
    peers.push({
      name: baseline,
      kind: 'Tallship',
      layout: { programs: await releasePrograms(baseline) },
      rounds: [],
    });
  if (wanted.includes('swarm')) peers.push({ name: 'Swarm', kind: 'Swarm', rounds: [] });
  if (wanted.includes('bare'))
    peers.push({ name: 'conmon and crun', kind: 'Tallship', measure: measureBare, rounds: [] });
  // Every turn has a cluster of its own, because a host is new only once.
  for (const side of interleaved([own, ...peers], rounds)) {
    const layout = { name: 'up', ...size, ...side.layout };
    await withSystem(side.kind, layout, async (system) => {
      if (image === 'present') await pullEverywhere(system);
      const scalings = await (side.measure ?? measure)(system, tasks);
      side.rounds.push(scalings);
      for (const scaling of scalings)
        console.log(
          `  ${side.name}: ${rowsOf(scaling)
            .map(([row, value]) => `${row}: ${value.toFixed(1)}`)
            .join('; ')}`,
        );
    });
  }
  for (const peer of peers) for (const time of ['first', 'second'] as const) compare([own, time], [peer, time]);
  for (const side of [own, ...peers].filter((one) => one.measure === undefined))
    compare([side, 'first'], [side, 'second']);
}
