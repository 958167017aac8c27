import { existsSync } from 'node:fs';
import { mkdir, readFile, readdir, rename, rm } from 'node:fs/promises';
import { hasErrorCode, writeFileAtomic, writeSmallFile } from '../host/index.ts';
import { withRecordedOwner } from '../legacy/container-record.ts';
import type { Container } from './container.ts';
import type { Context } from './context.ts';
import type { Paths } from './paths.ts';
import { ContainerEntry } from './container-entry.ts';
import type { InternalState } from './container-entry.ts';

interface StoredContainer {
  readonly version: 1;
  readonly container: Container;
  readonly hidden: InternalState;
}

type StoredState = Omit<StoredContainer, 'container'> & { readonly container: Omit<Container, 'config' | 'mounts'> };

/**
 * Saves a container's whole record durably. The state file is written first, because it overrides the record, and the record's directory
 * sync then keeps an older state file from reappearing.
 */
export async function saveRecord(paths: Paths, entry: ContainerEntry): Promise<void> {
  await writeState(paths, entry);
  const stored: StoredContainer = { version: 1, container: entry.container, hidden: entry.internal };
  await writeFileAtomic(paths.record(entry.id), JSON.stringify(stored));
}

/**
 * Writes the state file atomically but without an fsync, because the state changes with every start and exit and is obsolete after a power
 * failure.
 */
async function writeState(paths: Paths, entry: ContainerEntry): Promise<void> {
  const { config: _, mounts: __, ...container } = entry.container;
  const stored: StoredState = { version: 1, container, hidden: entry.internal };
  const path = paths.state(entry.id);
  await writeSmallFile(`${path}.tmp`, JSON.stringify(stored), { mode: 0o600 });
  await rename(`${path}.tmp`, path);
}

/** Saves a container's state, and only logs a failure. On a full disk, containers must still be stopped and removed to free space. */
export async function saveState(context: Context, entry: ContainerEntry): Promise<void> {
  await writeState(context.paths, entry).catch((error: unknown) => warnUnsaved(context, entry, error));
}

/** Saves a manual start or stop. It is synced to disk if the restart policy depends on it after a power failure. */
export async function saveDesiredState(context: Context, entry: ContainerEntry): Promise<void> {
  const policy = entry.container.config.restart?.name ?? 'no';
  if (policy !== 'always' && policy !== 'unless-stopped') return await saveState(context, entry);
  await saveRecord(context.paths, entry).catch((error: unknown) => warnUnsaved(context, entry, error));
}

function warnUnsaved({ log }: Context, { id }: ContainerEntry, error: unknown): void {
  log.warn({ id, error }, 'failed to save container state; it will be out of date if the agent restarts now');
}

export async function createStateDirectory(paths: Paths, id: string): Promise<void> {
  await mkdir(paths.home(id), { recursive: true, mode: 0o710 });
}

interface LoadedEntries {
  readonly containers: ContainerEntry[];
  /** IDs of containers whose creation or removal a crash interrupted. */
  readonly leftovers: string[];
  /** The containers whose record cannot be used, by ID, each with the reason. No file of such a container may be deleted. */
  readonly quarantined: Map<string, string>;
}

export async function loadEntries(paths: Paths): Promise<LoadedEntries> {
  await mkdir(paths.root, { recursive: true, mode: 0o710 });
  const loaded: LoadedEntries = { containers: [], leftovers: [], quarantined: new Map() };
  for (const id of (await readdir(paths.root)).filter((name) => !name.startsWith('.'))) {
    const [record, state] = await Promise.all([
      readJson<Partial<StoredContainer> | null>(paths.record(id)).catch(ignoreUnreadable),
      readJson<Partial<StoredState> | null>(paths.state(id)).catch(ignoreUnreadable),
    ]);
    const version = Math.max(record?.version ?? 1, state?.version ?? 1);
    const hasRun = Boolean(state?.container?.startedAt) && state?.container?.status !== 'removing';
    if (version > 1) loaded.quarantined.set(id, `its record has the newer version ${version}`);
    else if (record?.container?.id === id && record.container.config && record.container.mounts && record.hidden) {
      const container = withRecordedOwner({ ...record.container, ...state?.container });
      loaded.containers.push(new ContainerEntry(container, state?.hidden ?? record.hidden));
    } else if (existsSync(paths.record(id))) loaded.quarantined.set(id, 'its record is unreadable');
    else if (hasRun) loaded.quarantined.set(id, 'its record is missing');
    else loaded.leftovers.push(id);
  }
  return loaded;
}

/**
 * Ignores read errors that concern only the file itself. Other errors, such as EMFILE, are thrown so that they do not quarantine a healthy
 * container.
 */
function ignoreUnreadable(error: unknown): undefined {
  if (!hasErrorCode(error, 'EIO', 'EISDIR', 'EACCES')) throw error;
  return undefined;
}

/**
 * Reads a JSON file. Returns undefined if it is missing or invalid, as after a power failure. Other errors are thrown, because the file may
 * be intact.
 */
export async function readJson<T>(path: string): Promise<T | undefined> {
  try {
    return JSON.parse(await readFile(path, 'utf8'));
  } catch (error) {
    if (hasErrorCode(error, 'ENOENT', 'ENOTDIR') || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Deletes a container's state directory. The record goes first, so that after a crash the next agent treats the rest as leftovers. */
export async function removeStateDirectory(paths: Paths, id: string): Promise<void> {
  await rm(paths.record(id), { force: true });
  await rm(paths.home(id), { recursive: true, force: true });
}
