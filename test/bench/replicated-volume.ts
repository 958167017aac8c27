/** Compares pgbench on a replicated volume, while snapshots are taken and sent, with an ordinary volume on the same disk. */
import { execFile, execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { mountInfo, unmount } from '../../agent/host/index.ts';
import { data, signal, TestNode } from '../../agent/worker/replica/testing/test-node.ts';
import { countOption } from './comparison.ts';

export const options: readonly string[] = ['clients', 'interval'];

const rounds = 5;
const roundSeconds = 10;
/** Six times the default rate, so that every round has snapshots. */
const intervalSeconds = 5;
const scale = 20;

async function postgres(program: string, ...args: string[]): Promise<string> {
  const version = readdirSync('/usr/lib/postgresql').toSorted().at(-1) ?? '';
  const command = ['-u', 'postgres', '--', join('/usr/lib/postgresql', version, 'bin', program), ...args];
  return (await promisify(execFile)('runuser', command, { cwd: '/' })).stdout;
}

/** The server listens only on a socket in its directory. */
async function startServer(directory: string): Promise<void> {
  execFileSync('chown', ['postgres', directory]);
  await postgres('initdb', '--no-sync', directory);
  const settings = `-c listen_addresses= -k ${directory}`;
  await postgres('pg_ctl', 'start', '-D', directory, '-l', join(directory, 'log'), '-o', settings);
  await postgres('pgbench', '-h', directory, '-i', '-s', String(scale));
}

async function transactionsPerSecond(directory: string, clients: string): Promise<number> {
  const output = await postgres('pgbench', '-h', directory, '-c', clients, '-T', String(roundSeconds));
  return Number(/tps = ([\d.]+)/.exec(output)?.[1]);
}

/** Does the owner's share of one interval. The stream is discarded, because a standby has its own disk. */
async function replicate(node: TestNode, id: string): Promise<void> {
  const parent = (await node.state())?.basis;
  const snapshot = (await node.snapshot(id)) ?? id;
  if (snapshot === parent) return;
  await node.run({ type: 'send', volume: data, snapshot, parent }, { signal, write: async () => undefined });
  await node.run({ type: 'prune', volume: data, keep: [snapshot] });
}

async function withSnapshots(
  node: TestNode,
  round: number,
  intervalMs: number,
  work: Promise<number>,
): Promise<number> {
  for (let count = 0; count < (roundSeconds * 1000) / intervalMs; count += 1)
    await Promise.all([replicate(node, `s${round}-${count}`), setTimeout(intervalMs)]);
  return work;
}

export async function run(_parts: readonly string[], chosen: ReadonlyMap<string, string>): Promise<object[]> {
  const clients = chosen.get('clients') ?? '4';
  const intervalMs = 1000 * countOption(chosen, 'interval', intervalSeconds);
  const directory = mkdtempSync('/var/tmp/tallship-bench-');
  chmodSync(directory, 0o701);
  const node = await TestNode.open(directory);
  const started: string[] = [];
  try {
    await node.create('plain', {});
    await node.create();
    const [plain = '', pooled = ''] = ['plain', 'data'].map((name) => node.volumes.inspect(name).path);
    for (const path of [plain, pooled]) {
      started.push(path);
      await startServer(path);
    }
    await replicate(node, 'first');
    const samples: { plain: number; pooled: number }[] = [];
    for (let round = 0; round < rounds; round += 1)
      samples.push({
        plain: await transactionsPerSecond(plain, clients),
        pooled: await withSnapshots(node, round, intervalMs, transactionsPerSecond(pooled, clients)),
      });
    const ratios = samples.map((sample) => sample.pooled / sample.plain).toSorted((a, b) => a - b);
    const type = execFileSync('findmnt', ['-no', 'FSTYPE', '-T', directory], { encoding: 'utf8' }).trim();
    console.log(`pgbench at scale ${scale} with ${clients} clients, and a snapshot every ${intervalMs / 1000} s.`);
    console.log(`Median ratio to ${type}: ${ratios[rounds >> 1]?.toFixed(2)}`);
    return samples.map((sample) => ({
      [`${type} tps`]: Math.round(sample.plain),
      'replicated tps': Math.round(sample.pooled),
      ratio: (sample.pooled / sample.plain).toFixed(2),
    }));
  } finally {
    for (const path of started) await postgres('pg_ctl', 'stop', '-m', 'immediate', '-D', path).catch(() => undefined);
    await node.volumes.close();
    for (const { mountPoint } of mountInfo()) if (mountPoint.startsWith(directory)) unmount(mountPoint, { lazy: true });
    rmSync(directory, { recursive: true });
  }
}
