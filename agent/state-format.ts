import { existsSync, statSync } from 'node:fs';
import { mkdir, readFile, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Notifier, type Input } from '../proto/base/index.ts';
import { formatCapabilities, formatVersion, newerFormatMessage } from '../proto/model/cluster/format-version.ts';
import {
  oldestReversibleVersion,
  previousReleaseOf,
  releaseDirectory,
  upgradeCapability,
  type UnfinishedUpgrade,
} from '../proto/model/cluster/upgrade-state.ts';
import { AppError } from '../proto/rpc/error.ts';
import { fsyncPath, writeFileAtomic } from './host/index.ts';

/** The format version of the state directory, and so of every store in it. */
export interface StateFormat extends Input {
  /** The node capabilities that report the format version, and an upgrade that is not finished. */
  capabilities(): string[];
  /** Deletes the previous release, and gives the state directory the current format version. */
  finishUpgrade(): Promise<void>;
}

/** Only the host's installed agent has a previous release. An agent that runs from elsewhere, as in a quickstart, must not touch it. */
const ownRelease = import.meta.dirname === `${releaseDirectory}/bin` ? releaseDirectory : undefined;

/**
 * Marks the state directory with the current format version, unless the host can still return to its previous release. Throws if a newer
 * version has used the directory. This must run before any store opens, because their start-up repair deletes what it does not recognize.
 */
export async function claimStateDirectory(directory: string, release = ownRelease): Promise<StateFormat> {
  const path = join(directory, 'format-version');
  const previous = release && previousReleaseOf(release);
  const installed = release && inodeOf(release);
  let upgrade = previous === undefined ? undefined : unfinishedUpgradeIn(previous);
  // The first release wrote no such file, but it is never kept as a previous release. With one, a user has deleted a damaged file.
  let version = (await readVersion(path)) ?? (upgrade === undefined ? 1 : oldestReversibleVersion);
  if (version > formatVersion) throw new AppError('failedPrecondition', newerFormatMessage(directory, version));
  const changes = new Notifier();
  const finish = async (): Promise<void> => {
    // The installer replaces the directory before it restarts the agent, and a rollback may have done so.
    if (release !== undefined && inodeOf(release) !== installed)
      throw new AppError(
        'failedPrecondition',
        'another release is being installed; repeat the upgrade or the rollback',
      );
    // Remove the previous release first, so that a host never keeps one that cannot read its state.
    if (previous !== undefined) await removeRelease(previous);
    if (version < formatVersion) {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      await writeFileAtomic(path, `${formatVersion}\n`);
    }
    [version, upgrade] = [formatVersion, undefined];
    changes.notify();
  };
  if (upgrade === undefined || version < oldestReversibleVersion) await finish();
  let finishing: Promise<void> | undefined;
  return {
    capabilities: () => [
      ...formatCapabilities.slice(0, version - 1),
      ...(upgrade === undefined ? [] : [upgradeCapability(upgrade)]),
    ],
    async finishUpgrade() {
      if (upgrade !== undefined) await (finishing ??= finish().finally(() => (finishing = undefined)));
    },
    subscribe: (onChange) => changes.subscribe(onChange),
  };
}

async function readVersion(path: string): Promise<number | undefined> {
  if (!existsSync(path)) return undefined;
  const found = Number(await readFile(path, 'utf8'));
  if (Number.isInteger(found) && found >= 1) return found;
  throw new AppError('invalid', `${path} holds no version number; delete it if no newer Tallship has run on this host`);
}

function inodeOf(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.ino;
}

function unfinishedUpgradeIn(previous: string): UnfinishedUpgrade | undefined {
  if (!existsSync(previous)) return undefined;
  return existsSync(join(previous, 'trial')) ? 'trial' : 'reversible';
}

/** Renames the release before deleting it, so that an interruption leaves no incomplete release to roll back to. */
async function removeRelease(directory: string): Promise<void> {
  const removed = `${directory}.removed`;
  await rm(removed, { recursive: true, force: true });
  if (!existsSync(directory)) return;
  await rename(directory, removed);
  await fsyncPath(dirname(directory));
  await rm(removed, { recursive: true, force: true });
}
