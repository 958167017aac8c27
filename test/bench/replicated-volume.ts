/** Measures what replication to a real standby costs a PostgreSQL under pgbench, and what it costs while the database is idle. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { Client } from '../../proto/rpc/index.ts';
import { converged, deploy, inTask, openOwnCluster, tolerateStalls, tsctl, type Cluster } from '../e2e/cluster.ts';
import { pgbenchImage } from '../e2e/pgbench-image.ts';
import { bundleDirectory, rootOf, usedCpuMs } from './bench-hosts.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { watchCopies, withControl } from './copy-ages.ts';
import { quantile } from './samples.ts';

/** `idle` and `frequent` compare copies every 2 s with copies every 30 s. `plain` compares the former with an ordinary volume. */
export const parts: readonly string[] = ['idle', 'plain', 'frequent'];
export const options: readonly string[] = ['rounds', 'clients', 'scale'];

const volume = 'bench_replicated';
const intervals = [{ name: '2s' }, { name: '30s' }];
const services = [{ name: 'replicated' }, { name: 'plain' }];
const sampleSeconds = 10;
/** A sample of `frequent` ends with the first copy after this time, so that it has whole rounds at either interval. */
const cycleMsMin = 25_000;
/** How long a new PostgreSQL keeps writing without clients. */
const settleMs = 20_000;

interface Bench {
  readonly cluster: Cluster;
  readonly control: Client<'Control'>;
  readonly rounds: number;
  readonly clients: number;
  /** The CPU time that all hosts have used. */
  readonly cpuMs: () => number;
  /** Runs a shell command beside the service's PostgreSQL. */
  readonly shell: (service: string, command: string) => Promise<string>;
}

async function deployDatabases(cluster: Cluster, names: readonly string[]): Promise<Bench['shell']> {
  await pushImage(cluster.lab, pgbenchImage());
  const service = (name: string): object => ({
    image: `${lab.registryAddress}/${pgbenchImage().name}`,
    environment: { POSTGRES_PASSWORD: 'example' },
    healthcheck: { test: 'pg_isready -h 127.0.0.1', interval: '1h', start_period: '2m', start_interval: '1s' },
    volumes: [`${name}:/var/lib/postgresql/data`],
    deploy: { update_config: { monitor: '200ms' } },
  });
  await deploy(cluster, 'bench', {
    services: Object.fromEntries(names.map((name) => [name, service(name)])),
    volumes: { plain: {}, replicated: { labels: { 'tallship.copies': '2', 'tallship.failover': 'auto' } } },
  });
  const tasks = await Promise.all(names.map((name) => converged(cluster, `bench_${name}`, 1)));
  return (name, command) => {
    const script = `export PGHOST=127.0.0.1 PGUSER=postgres PGPASSWORD=example; ${command}`;
    return inTask(cluster, tasks[names.indexOf(name)]?.[0] ?? assert.fail(), ['sh', '-c', script]);
  };
}

async function setCopyInterval({ cluster }: Bench, interval: string): Promise<void> {
  await tsctl(cluster, ['cluster', 'update', '--copy-interval', interval]);
}

async function measureIdle(bench: Bench): Promise<void> {
  const { cpuMs } = bench;
  const results = new Results(intervals);
  await sleep(settleMs);
  for (const side of interleaved(intervals, bench.rounds)) {
    await setCopyInterval(bench, side.name);
    await sleep(2000);
    const before = cpuMs();
    await sleep(sampleSeconds * 1000);
    results.add(side, 'idle: CPU of all hosts, % of a core', (cpuMs() - before) / sampleSeconds / 10);
  }
  results.print();
  await setCopyInterval(bench, '2s');
}

async function measurePlain({ shell, rounds, clients }: Bench): Promise<void> {
  const results = new Results(services);
  for (const side of interleaved(services, rounds)) {
    const output = await shell(side.name, `pgbench -n -c ${clients} -T ${sampleSeconds}`);
    results.add(side, 'transactions per second', Number(/tps = ([\d.]+)/.exec(output)?.[1]));
  }
  results.print();
}

/** The load never stops, and each sample runs from the arrival of one copy to that of a later one. */
async function measureFrequent(bench: Bench): Promise<void> {
  const { shell, control, rounds, clients, cpuMs } = bench;
  const count = async (): Promise<number[]> => {
    const query = 'select txid_current(), extract(epoch from clock_timestamp())';
    return (await shell('replicated', `psql -qAt -c '${query}'`)).split('|').map(Number);
  };
  await shell('replicated', `pgbench -n -c ${clients} -T 99999 >/dev/null 2>&1 &`);
  await watchCopies(control, volume, 5000);
  const results = new Results(intervals);
  for (const side of interleaved(intervals, rounds)) {
    const [firstId = NaN, startSeconds = NaN] = await count();
    const cpuBeforeMs = cpuMs();
    const [agesMs] = await Promise.all([watchCopies(control, volume, cycleMsMin), setCopyInterval(bench, side.name)]);
    const [lastId = NaN, endSeconds = NaN] = await count();
    results.add(side, 'transactions per second', (lastId - firstId) / (endSeconds - startSeconds));
    results.add(side, 'CPU of all hosts per transaction, ms', (cpuMs() - cpuBeforeMs) / (lastId - firstId));
    results.add(side, 'time between copies, s', (endSeconds - startSeconds) / agesMs.length);
    results.add(side, 'age of a copy when it is replaced, s', quantile(agesMs, 0.5) / 1000);
  }
  results.print();
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const has = (part: string): boolean => selected.length === 0 || selected.includes(part);
  const [rounds, clients] = [countOption(given, 'rounds', 3), countOption(given, 'clients', 4)];
  const scale = countOption(given, 'scale', 20);
  console.log(`pgbench at scale ${scale} with ${clients} clients, on one of three managers.`);
  const cluster = await openOwnCluster('bench-volume', { hostCount: 3, managerCount: 3, programs: bundleDirectory() });
  try {
    await tolerateStalls(cluster);
    const names = has('plain') ? ['replicated', 'plain'] : ['replicated'];
    const shell = await deployDatabases(cluster, names);
    const roots = await Promise.all(cluster.hosts.map((host) => rootOf(cluster.lab, host)));
    const cpuMs = (): number => roots.reduce((sum, root) => sum + usedCpuMs(root), 0);
    await withControl(cluster, 'h1', async (control) => {
      const bench = { cluster, control, rounds, clients, cpuMs, shell };
      if (has('idle')) await measureIdle(bench);
      if (!has('plain') && !has('frequent')) return;
      for (const name of names) await shell(name, `pgbench -iq -s ${scale} 2>&1 && psql -c checkpoint`);
      // Let the standby catch up: the first copy to arrive may have been taken during the initialization.
      for (const _ of [1, 2]) await watchCopies(control, volume, 0);
      if (has('plain')) await measurePlain(bench);
      if (has('frequent')) await measureFrequent(bench);
    });
  } finally {
    await lab.down(cluster.lab);
  }
}
