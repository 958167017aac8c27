import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultTuning } from '../../manager/raft/open.ts';
import { Disk } from '../../manager/raft/disk.ts';
import { Store, type View } from '../../manager/store/index.ts';
import { fieldOfKind, type KnownKind } from '../../proto/model/index.ts';
import type { Manager } from './manager.ts';

/**
 * Reads the disks of all managers while they stand still, as if the power had failed, and plays each log up to the last
 * entry that any of them knows to be committed. Rejects when one lacks an entry.
 */
export async function readStates(managers: readonly Manager[]): Promise<View[]> {
  const folder = await mkdtemp(join(tmpdir(), 'tallship-faults-'));
  try {
    await copyDisks(managers, folder);
    const copies = await Promise.all(
      managers.map(async ({ host }) => ({ host, disk: await openCopy(join(folder, host)) })),
    );
    const commit = Math.max(...copies.map(({ disk }) => disk.memory.initialState().hardState.commit));
    const states = await Promise.all(copies.map(({ host, disk }) => play(host, disk, commit)));
    await Promise.all(copies.map(({ disk }) => disk.close()));
    return states;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function copyDisks(managers: readonly Manager[], folder: string): Promise<void> {
  await Promise.all(managers.map((manager) => manager.signal('STOP')));
  try {
    for (const { host, raftDirectory } of managers) await cp(raftDirectory, join(folder, host), { recursive: true });
  } finally {
    await Promise.all(managers.map((manager) => manager.signal('CONT')));
  }
}

async function openCopy(directory: string): Promise<Disk> {
  return (await Disk.open({ ...defaultTuning, directory, onFull: () => undefined })).disk;
}

async function play(host: string, disk: Disk, commit: number): Promise<View> {
  const store = new Store({ proposer: { propose: () => Promise.reject(new Error('this state is read-only')) } });
  if (disk.latest !== undefined) await store.restore(disk.readState());
  const first = disk.memory.firstIndex();
  if (disk.memory.lastIndex() < commit) {
    throw new Error(`${host} ends at entry ${disk.memory.lastIndex()}, but ${commit} is committed`);
  }
  const from = Math.max(first, (disk.latest?.snapshot.metadata.index ?? 0) + 1);
  const entries = from > commit ? [] : (disk.memory.entries(from, commit + 1, Infinity) ?? []);
  store.apply(entries.filter(({ type, data }) => type === 'normal' && data.length > 0));
  return store.view();
}

/** The whole state in one text. */
export function textOf(view: View): string {
  const kinds = Object.keys(fieldOfKind) as KnownKind[];
  return JSON.stringify([view.version, ...kinds.map((kind) => view.list(kind))]);
}
