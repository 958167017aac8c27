import { existsSync } from 'node:fs';
import { mkdir, readFile, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { hasErrorCode, writeFileAtomic } from '../host/index.ts';
import type { Container } from './container.ts';
import type { Context } from './context.ts';
import type { Paths } from './paths.ts';
import { Unit } from './unit.ts';
import type { InternalState } from './unit.ts';

interface StoredContainer {
  readonly version: 1;
  readonly container: Container;
  readonly hidden: InternalState;
}

type StoredState = Omit<StoredContainer, 'container'> & { readonly container: Omit<Container, 'config' | 'mounts'> };

/**
 * Writes down what the container is, so that not even a power cut loses it. The state goes first: it is read over the record, and
 * syncing the record's folder keeps an older state from coming back.
 */
export async function saveUnit(paths: Paths, unit: Unit): Promise<void> {
  await writeState(paths, unit);
  const stored: StoredContainer = { version: 1, container: unit.container, hidden: unit.hidden };
  await writeFileAtomic(paths.record(unit.id), JSON.stringify(stored));
}

/**
 * Writes down how it goes. That changes with every start and end, and means nothing after a power cut: so it may be lost then, and
 * costs no wait for the disk. A crash of the agent leaves the old state or the new one.
 */
async function writeState(paths: Paths, unit: Unit): Promise<void> {
  const { config: _, mounts: __, ...container } = unit.container;
  const stored: StoredState = { version: 1, container, hidden: unit.hidden };
  const path = paths.state(unit.id);
  await writeFile(`${path}.tmp`, JSON.stringify(stored), { mode: 0o600 });
  await rename(`${path}.tmp`, path);
}

/** Writes down how it goes, where that is possible: on a full disk containers must end and go all the same, or it would stay full. */
export async function saveState(context: Context, unit: Unit): Promise<void> {
  await writeState(context.paths, unit).catch((error: unknown) => complain(context, unit, error));
}

/** Writes down that it was started or stopped by hand: after a power cut some restart policies go by that. */
export async function saveDesiredState(context: Context, unit: Unit): Promise<void> {
  const policy = unit.container.config.restart?.name ?? 'no';
  if (policy !== 'always' && policy !== 'unless-stopped') return await saveState(context, unit);
  await saveUnit(context.paths, unit).catch((error: unknown) => complain(context, unit, error));
}

function complain({ log }: Context, { id }: Unit, error: unknown): void {
  log.warn({ id, error }, 'failed to save container state; it will be out of date if the agent restarts now');
}

export async function createStateDirectory(paths: Paths, id: string): Promise<void> {
  await mkdir(paths.home(id), { recursive: true, mode: 0o710 });
}

interface LoadedUnits {
  readonly units: Unit[];
  /** IDs of containers whose creation or removal a crash interrupted. */
  readonly remains: string[];
  /** Why a container's record cannot be used, by ID. Nothing of such a container may be deleted. */
  readonly quarantined: Map<string, string>;
}

export async function loadUnits(paths: Paths): Promise<LoadedUnits> {
  await mkdir(paths.root, { recursive: true, mode: 0o710 });
  const loaded: LoadedUnits = { units: [], remains: [], quarantined: new Map() };
  for (const id of await readdir(paths.root)) {
    const [record, state] = await Promise.all([
      readJson<Partial<StoredContainer> | null>(paths.record(id)).catch(ignoreUnreadable),
      readJson<Partial<StoredState> | null>(paths.state(id)).catch(ignoreUnreadable),
    ]);
    const version = Math.max(record?.version ?? 1, state?.version ?? 1);
    const hasRun = Boolean(state?.container?.startedAt) && state?.container?.status !== 'removing';
    if (version > 1) loaded.quarantined.set(id, `its record has the newer version ${version}`);
    else if (record?.container?.id === id && record.container.config && record.container.mounts && record.hidden) {
      const container = withOwner({ ...record.container, ...state?.container });
      loaded.units.push(new Unit(container, state?.hidden ?? record.hidden));
    } else if (existsSync(paths.record(id))) loaded.quarantined.set(id, 'its record is unreadable');
    else if (hasRun) loaded.quarantined.set(id, 'its record is missing');
    else loaded.remains.push(id);
  }
  return loaded;
}

/** Version 0.1.0 recorded no owner. Its tasks' containers have the task's ID in a label, which copies inherit, and also in their name. */
function withOwner(container: Container): Container {
  const { config, name } = container;
  if (config.taskId !== undefined) return container;
  const label = config.labels?.['com.docker.swarm.task.id'] ?? '';
  const isTask = name.replace(/\.pre-start$/, '').endsWith(`.${label}`);
  return { ...container, config: { ...config, taskId: isTask ? label : '' } };
}

/** Errors of the file itself affect one container. Others, such as EMFILE, must not quarantine a healthy one. */
function ignoreUnreadable(error: unknown): undefined {
  if (!hasErrorCode(error, 'EIO', 'EISDIR', 'EACCES')) throw error;
  return undefined;
}

/** Undefined for a file that is missing, or that a power cut left empty. Others throw: what cannot be read now may be whole. */
export async function readJson<T>(path: string): Promise<T | undefined> {
  try {
    return JSON.parse(await readFile(path, 'utf8'));
  } catch (error) {
    if (hasErrorCode(error, 'ENOENT', 'ENOTDIR') || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** The record goes first: without it the rest counts as remains, whatever happens next. */
export async function removeStateDirectory(paths: Paths, id: string): Promise<void> {
  await rm(paths.record(id), { force: true });
  await rm(paths.home(id), { recursive: true, force: true });
}
