import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodePair, KvClient, type Call } from './raft-kv.ts';
import { startEtcd, startOurs, type Member, type System } from './raft-systems.ts';
import { quantile } from './samples.ts';

/**
 * Compares the Raft library over a plain map with Debian's etcd. One client alternates between them, so both see the same machine load.
 * Prints medians of throughput, latency, the write gap after `kill -9` of the leader, and memory. Takes about two minutes.
 * The part `at-rest` compares the library with itself on an unencrypted log.
 */

interface Load {
  readonly call: Call;
  readonly clients: number;
  readonly seconds: number;
}

const value = Buffer.alloc(128, 'v');
const loads: readonly Load[] = [
  { call: 'Put', clients: 1, seconds: 1 },
  { call: 'Put', clients: 64, seconds: 1 },
  { call: 'Put', clients: 1000, seconds: 2 },
  { call: 'Range', clients: 64, seconds: 1 },
];
const warmUp: Load = { call: 'Put', clients: 64, seconds: 3 };
const rounds = { load: 9, kill: 3 };
/** etcd writes its own database a while after the log: that must not fall into the turn of whoever comes next. */
const calmMs = 300;

/** Figures of one system by name, one per round. */
type Measurements = Map<string, number[]>;

async function waitForLeader({ name, findLeader }: System): Promise<Member> {
  for (let attempt = 0; attempt < 300; attempt += 1) {
    const leader = await findLeader();
    if (leader !== undefined) return leader;
    await sleep(100);
  }
  throw new Error(`${name} has no leader, or a member is missing`);
}

/** So many clients that each wait for their answer before they ask again. Returns the milliseconds of each call. */
async function ask(address: string, { call, clients, seconds }: Load): Promise<readonly number[]> {
  // One connection carries up to 100 calls well.
  const connections = Array.from({ length: Math.ceil(clients / 100) }, () => new KvClient(address));
  const times: number[] = [];
  const end = performance.now() + seconds * 1000;
  const run = async (number: number): Promise<void> => {
    for (let count = 0; performance.now() < end; count += 1) {
      const key = `key-${number}-${count % 100}`;
      const before = performance.now();
      await connections[number % connections.length]?.call(call, encodePair(key, call === 'Put' ? value : undefined));
      times.push(performance.now() - before);
    }
  };
  await Promise.all(Array.from({ length: clients }, (_, number) => run(number)));
  for (const connection of connections) connection.close();
  return times;
}

function note(figures: Measurements, name: string, value: number): void {
  figures.set(name, [...(figures.get(name) ?? []), value]);
}

async function measureLoad(system: System, load: Load, figures: Measurements): Promise<void> {
  const { clientAddress } = await waitForLeader(system);
  await sleep(calmMs);
  const start = performance.now();
  const times = await ask(clientAddress, load);
  const name = `${load.clients} client${load.clients === 1 ? '' : 's'}: ${load.call === 'Put' ? 'writes' : 'reads'}`;
  note(figures, `${name}/s`, times.length / ((performance.now() - start) / 1000));
  note(figures, `${name}, p50 ms`, quantile(times, 0.5));
  note(figures, `${name}, p99 ms`, quantile(times, 0.99));
}

/** Milliseconds between the kill of the leader and the first write that any of the others takes. */
async function measureGap(system: System): Promise<number> {
  const leader = await waitForLeader(system);
  const others = system.members.filter((member) => member !== leader).map((one) => new KvClient(one.clientAddress));
  // Connections are open before, as those of real clients are.
  await Promise.all(others.map((client) => client.call('Range', encodePair('warm')).catch(() => undefined)));
  const start = performance.now();
  leader.kill();
  let isOver = false;
  const insist = async (client: KvClient): Promise<void> => {
    while (!isOver) {
      const result = await client.call('Put', encodePair('after', value), 500).catch(() => undefined);
      if (result !== undefined) isOver = true;
      else await sleep(5);
    }
  };
  await Promise.race(others.map(insist));
  const gap = performance.now() - start;
  for (const client of others) client.close();
  leader.restart();
  return gap;
}

async function measure(systems: readonly System[]): Promise<readonly Measurements[]> {
  const pairs = systems.map((system) => ({ system, figures: new Map<string, number[]>() }));
  // Programs get warm.
  for (const system of systems) await ask((await waitForLeader(system)).clientAddress, warmUp);
  for (const load of loads) {
    for (let round = 0; round < rounds.load; round += 1) {
      for (const { system, figures } of pairs) await measureLoad(system, load, figures);
    }
  }
  for (const { system, figures } of pairs) {
    note(figures, 'memory of the leader, MiB', (await waitForLeader(system)).memoryMiB());
  }
  for (let round = 0; round < rounds.kill; round += 1) {
    for (const { system, figures } of pairs) note(figures, 'gap after kill -9, ms', await measureGap(system));
  }
  return pairs.map(({ figures }) => figures);
}

function print(titles: readonly string[], [ours = new Map(), peer = new Map()]: readonly Measurements[]): void {
  const line = (...cells: readonly string[]): void =>
    console.log(cells.map((cell, at) => (at === 0 ? cell.padEnd(28) : cell.padStart(10))).join(''));
  line('', ...titles, 'ratio');
  for (const [name, values] of ours) {
    const [own, other] = [quantile(values, 0.5), quantile(peer.get(name) ?? [], 0.5)];
    line(name, own.toFixed(1), other.toFixed(1), (own / other).toFixed(2));
  }
}

/** Alternates the order too, because the expected difference is small. */
async function measureWrites(systems: readonly System[]): Promise<readonly Measurements[]> {
  const pairs = systems.map((system) => ({ system, figures: new Map<string, number[]>() }));
  for (const system of systems) await ask((await waitForLeader(system)).clientAddress, warmUp);
  for (const load of loads.filter(({ call }) => call === 'Put')) {
    for (let round = 0; round < rounds.load; round += 1) {
      for (const { system, figures } of round % 2 === 0 ? pairs : pairs.toReversed())
        await measureLoad(system, load, figures);
    }
  }
  return pairs.map(({ figures }) => figures);
}

export const parts: readonly string[] = ['etcd', 'at-rest'];

export async function run(selected: readonly string[]): Promise<void> {
  const wanted = selected.length === 0 ? parts : selected;
  if (wanted.includes('etcd')) {
    console.log("Tallship's Raft library over a plain in-memory map, against a complete etcd server; 3 members each.");
    console.log("This does not measure the managers' store or API. etcd also maintains its on-disk MVCC database.");
    print(['Raft+map', 'etcd'], await compareWith(startEtcd, measure));
  }
  if (wanted.includes('at-rest')) {
    console.log("Tallship's Raft library with and without encryption at rest; 3 members each.");
    print(['encrypted', 'clear'], await compareWith((directory) => startOurs(directory, 'clear'), measureWrites));
  }
}

async function compareWith(startPeer: typeof startEtcd, measureBoth: typeof measure): ReturnType<typeof measure> {
  const folder = mkdtempSync(join(tmpdir(), 'ts-bench-raft-'));
  const systems: System[] = [];
  try {
    for (const start of [startOurs, startPeer]) systems.push(await start(folder));
    return await measureBoth(systems);
  } finally {
    for (const member of systems.flatMap(({ members }) => members)) member.kill();
    await sleep(200);
    rmSync(folder, { recursive: true, force: true });
  }
}
