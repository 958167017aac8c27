import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { countOption, interleaved, pinClient, Results, watchClientLoad } from './comparison.ts';
import { callsPerConnection, KvClient } from './raft-client.ts';
import { encodePair, type Call } from './raft-kv.ts';
import { startEtcd, startOurs, type Member, type System } from './raft-systems.ts';
import { quantile } from './samples.ts';

/**
 * Compares the Raft library over a plain map with etcd (Debian's, or `program=PATH`).
 * One client alternates between them, so both see the same machine load.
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
const kills = 3;
/** etcd writes its own database a while after the log: that must not fall into the turn of whoever comes next. */
const calmMs = 300;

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
  const connections = Array.from({ length: Math.ceil(clients / callsPerConnection) }, () => new KvClient(address));
  const times: number[] = [];
  const end = performance.now() + seconds * 1000;
  const run = async (number: number): Promise<void> => {
    for (let count = 0; performance.now() < end; count += 1) {
      const key = `key-${number}-${count % 100}`;
      const before = performance.now();
      const request = encodePair(key, call === 'Put' ? value : undefined);
      if (!(await connections[number % connections.length]?.call(call, request)))
        throw new Error(`${call} failed on ${address}`);
      times.push(performance.now() - before);
    }
  };
  await Promise.all(Array.from({ length: clients }, (_, number) => run(number)));
  for (const connection of connections) connection.close();
  return times;
}

async function measureLoad(system: System, load: Load, results: Results): Promise<void> {
  const { clientAddress } = await waitForLeader(system);
  await sleep(calmMs);
  using _pinned = pinClient();
  const [start, clientLoad] = [performance.now(), watchClientLoad()];
  const times = await ask(clientAddress, load);
  const name = `${load.clients} client${load.clients === 1 ? '' : 's'}: ${load.call === 'Put' ? 'writes' : 'reads'}`;
  results.add(system, `${name}/s`, times.length / ((performance.now() - start) / 1000), clientLoad());
  results.add(system, `${name}, p50 ms`, quantile(times, 0.5));
  results.add(system, `${name}, p99 ms`, quantile(times, 0.99));
}

/** Milliseconds between the kill of the leader and the first write that any of the others takes. */
async function measureGap(system: System): Promise<number> {
  const leader = await waitForLeader(system);
  const others = system.members.filter((member) => member !== leader).map((one) => new KvClient(one.clientAddress));
  // Connections are open before, as those of real clients are.
  await Promise.all(others.map((client) => client.call('Range', encodePair('warm'))));
  const start = performance.now();
  leader.kill();
  let isOver = false;
  const insist = async (client: KvClient): Promise<void> => {
    while (!isOver) {
      // etcd holds on to a write that it has forwarded to the dead leader.
      if (await Promise.race([client.call('Put', encodePair('after', value)), sleep(100, false)])) isOver = true;
      else await sleep(5);
    }
  };
  await Promise.race(others.map(insist));
  const gap = performance.now() - start;
  for (const client of others) client.close();
  leader.restart();
  return gap;
}

async function measureLoads(systems: readonly System[], wanted: readonly Load[], rounds: number): Promise<Results> {
  const results = new Results(systems);
  for (const system of systems) await ask((await waitForLeader(system)).clientAddress, warmUp);
  for (const load of wanted)
    for (const system of interleaved(systems, rounds)) await measureLoad(system, load, results);
  return results;
}

async function measureAll(systems: readonly System[], rounds: number): Promise<Results> {
  const results = await measureLoads(systems, loads, rounds);
  for (const system of systems)
    results.add(system, 'memory of the leader, MiB', (await waitForLeader(system)).memoryMiB());
  for (const system of interleaved(systems, kills))
    results.add(system, 'gap after kill -9, ms', await measureGap(system));
  return results;
}

export const parts: readonly string[] = ['etcd', 'at-rest'];
export const options: readonly string[] = ['rounds', 'program'];

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const wanted = selected.length === 0 ? parts : selected;
  const rounds = countOption(given, 'rounds', 9);
  if (wanted.includes('etcd')) {
    console.log("Tallship's Raft library over a plain in-memory map, against a complete etcd server; 3 members each.");
    console.log("This does not measure the managers' store or API. etcd also maintains its on-disk MVCC database.");
    await compareWith(
      (directory) => startEtcd(directory, given.get('program')),
      (systems) => measureAll(systems, rounds),
    );
  }
  if (wanted.includes('at-rest')) {
    console.log("Tallship's Raft library with and without encryption at rest; 3 members each.");
    const writes = loads.filter(({ call }) => call === 'Put');
    await compareWith(
      (directory) => startOurs(directory, 'clear'),
      (systems) => measureLoads(systems, writes, rounds),
    );
  }
}

async function compareWith(
  startPeer: (directory: string) => Promise<System>,
  measure: (systems: readonly System[]) => Promise<Results>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'ts-bench-raft-'));
  const systems: System[] = [];
  try {
    for (const start of [startOurs, startPeer]) systems.push(await start(folder));
    (await measure(systems)).print();
  } finally {
    for (const member of systems.flatMap(({ members }) => members)) member.kill();
    await sleep(200);
    rmSync(folder, { recursive: true, force: true });
  }
}
