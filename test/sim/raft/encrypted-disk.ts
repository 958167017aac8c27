/** A manager's encrypted Raft directory on a simulated disk, and the changes of its key that a crash can interrupt. */
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { installMachine } from '../machine/hooks.ts';
import { Machine } from '../machine/machine.ts';
import { Network } from '../machine/network.ts';
import { World } from '../machine/world.ts';
import { partOf, type Part } from '../sample.ts';

installMachine();
const { cipherOf } = await import('../../../proto/base/cipher.ts');
const { appendThread, createMessage, emptyConfState } = await import('../../../manager/raft/core/index.ts');
const { Disk } = await import('../../../manager/raft/disk.ts');
const { emptyRoster } = await import('../../../manager/raft/membership/roster.ts');

export const directory = '/raft';
const marker = 'top secret';
const entries = Array.from({ length: 9 }, (_, at) => {
  return { index: at + 1, term: 1, type: 'normal', data: Buffer.from(`${marker} ${at}`.repeat(40)) } as const;
});

export async function open(...keys: string[]) {
  const cipher = cipherOf(keys);
  return (await Disk.open({ directory, cipher, segmentBytes: 2048, cacheBytes: 0, onFull: () => undefined })).disk;
}

/** Runs `action` as a process. False if it crashed first. */
export async function run(machine: Machine, action: () => Promise<unknown>): Promise<boolean> {
  machine.powerOn();
  const process = machine.start('manager');
  let isDone = false;
  const result = process.run(action).finally(() => (isDone = true));
  result.catch(() => undefined);
  await machine.world.run(60_000, () => isDone);
  assert.ok(isDone || !process.isAlive, 'the process hangs');
  process.end();
  if (isDone) await result;
  return isDone;
}

async function* state(): AsyncGenerator<Buffer> {
  yield Buffer.from(marker);
}

/** Several segments, a snapshot, a retained snapshot and a torn write. Without a key, this is format version 1. */
export async function populate(seed: number, ...keys: string[]): Promise<Machine> {
  const machine = new Machine(new Network(new World(seed)), { name: 'm', address: '', role: 'manager', clusterId: '' });
  await run(machine, async () => {
    const disk = await open(...keys);
    for (const entry of entries) {
      const hardState = { term: 1, vote: 2, commit: entry.index };
      await disk.write([
        createMessage({ type: 'storageAppend', to: appendThread, from: 1, entries: [entry], ...hardState }),
      ]);
    }
    for (const index of [1, 2]) {
      await disk.takeSnapshot({ index, term: 1, confState: emptyConfState }, emptyRoster, state(), {
        entries: 0,
        bytes: 0,
        snapshots: 1,
      });
    }
  });
  const last = machine.disk.list(directory).findLast((name) => /^log-\d+$/.test(name));
  machine.disk.find(`${directory}/${last}`)?.write(2000, Buffer.from(marker));
  return machine;
}

export function filesOf({ disk }: Machine): [name: string, content: Buffer][] {
  return disk.list(directory).map((name) => [name, Buffer.from(disk.find(`${directory}/${name}`)?.live ?? [])]);
}

export async function expectWhole(...keys: string[]): Promise<void> {
  const disk = await open(...keys);
  disk.memory.trim();
  assert.deepEqual(disk.memory.initialState().hardState, { term: 1, vote: 2, commit: 9 });
  for (const entry of entries.slice(2))
    assert.deepEqual(disk.memory.entries(entry.index, entry.index + 1, Infinity), [entry]);
  assert.equal(String(await buffer(disk.readState())), marker);
}

const changes = {
  migration: { before: [], change: () => open('new') },
  'key rotation': { before: ['old'], change: async () => (await open('old')).useKey('new') },
};

interface Sweep {
  readonly name: string;
  readonly crash: string;
  /** The keys of the directory before the change. */
  readonly before: readonly string[];
  readonly change: () => Promise<unknown>;
}

export const sweeps: readonly Sweep[] = Object.entries(changes).flatMap(([name, change]) =>
  ['kill', 'power failure'].map((crash) => ({ name, crash, ...change })),
);

/** Crashes the change after more and more steps, until it completes. The sample has a third of the steps. */
export async function crashAtSteps({ crash, before, change }: Sweep, part: Part): Promise<void> {
  let lastCrash = 0;
  for (let step = 0, isDone = false; !isDone; step += 1) {
    if (partOf(step, 1 / 3) !== part) continue;
    const machine = await populate(step, ...before);
    const effects = step;
    isDone = await run(machine, () => {
      machine.fallAfter(effects, crash !== 'kill');
      return change();
    });
    if (!isDone) {
      lastCrash = step;
      await run(machine, () => expectWhole('new', ...before));
    }
    machine.powerOff();
    for (const [file, content] of filesOf(machine)) assert.ok(!content.includes(marker), `${file}, step ${step}`);
    await run(machine, () => expectWhole('new'));
  }
  assert.ok(lastCrash >= 50, `the last crash was at step ${lastCrash}`);
}
