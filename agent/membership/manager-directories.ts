import { chown, mkdir, mkdtemp, open, readdir, readFile, rename, stat } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import { fsyncPath, openFlags, runOrThrow, writeFileAtomic } from '../host/index.ts';
import type { User } from './manager-user.ts';

/*
 * File operations that root performs in directories that tsmanager's system account can change at any moment. Only the path of such a
 * directory is trusted, because its parents belong to root; its contents are not.
 */

/** Creates the directory if needed, and makes `user` the owner of it and its contents. It is safe to interrupt and repeat. */
export async function giveDirectory(directory: string, user: User): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const isFirstTime = (await stat(directory)).uid !== user.uid;

  const giveEntries = async (parent: string, parentName: string): Promise<void> => {
    for (const name of await readdir(parent)) {
      await giveEntry(join(parent, name), join(parentName, name)).catch((error: NodeJS.ErrnoException) => {
        // Ignore a file that has disappeared, because the previous nats-server may still be exiting.
        if (error.code !== 'ENOENT') throw error;
      });
    }
  };
  const giveEntry = async (path: string, name: string): Promise<void> => {
    const handle = await open(path, openFlags.path | openFlags.noFollow);
    try {
      const pinned = `/proc/self/fd/${handle.fd}`;
      const entry = await handle.stat();
      if (entry.isSymbolicLink() && isFirstTime) await requireOwnTarget(name, user);
      if (entry.isDirectory()) await giveEntries(pinned, name);
      // Change the owner of a hard-linked file, such as an old snapshot, only when the directory is first given to tsmanager's system
      // account. Once that account has had access, it could have created a hard link to a file elsewhere.
      const isSafe = entry.isDirectory() || (entry.isFile() && (isFirstTime || entry.nlink === 1));
      if (isSafe && entry.uid !== user.uid) await chown(pinned, user.uid, user.gid);
    } finally {
      await handle.close();
    }
  };

  await giveEntries(directory, directory);
  if (isFirstTime) await chown(directory, user.uid, user.gid);
}

async function requireOwnTarget(link: string, { uid, gid }: User): Promise<void> {
  if ((await stat(link)).uid === uid) return;
  throw new AppError(
    'failedPrecondition',
    `${link} is a symbolic link to files that tsmanager does not own; if they are its state, run \`chown -R ${uid}:${gid}\` on them`,
  );
}

/**
 * Removes a directory with `rm -rf`. Node's recursive `rm` works by path, so it would follow a directory that is swapped for a symbolic
 * link meanwhile.
 */
export async function removeDirectory(directory: string): Promise<void> {
  if (existsSync(directory)) await runOrThrow('rm', ['-rf', '--', directory]);
}

/**
 * Renames a directory before it removes it. Otherwise a crash could leave half of a Raft log, and the manager would run without the votes
 * and entries that it has acknowledged.
 */
export async function removeDirectoryAtomically(directory: string): Promise<void> {
  const removed = `${directory}.removed`;
  await removeDirectory(removed);
  if (!existsSync(directory)) return;
  await rename(directory, removed);
  await fsyncPath(dirname(directory));
  await removeDirectory(removed);
}

/**
 * Moves a directory into a new one that only root can enter, whose path starts with `prefix`, and returns that path. `keyFile` is copied
 * there if it exists. It is safe to interrupt and repeat, because the directory moves last.
 */
export async function setDirectoryAside(directory: string, prefix: string, keyFile: string): Promise<string> {
  await mkdir(dirname(prefix), { recursive: true, mode: 0o700 });
  const aside = await mkdtemp(prefix);
  if (existsSync(keyFile))
    await writeFileAtomic(join(aside, basename(keyFile)), await readFile(keyFile, 'utf8'), 0o600);
  await rename(directory, join(aside, basename(directory)));
  for (const parent of [aside, dirname(aside), dirname(directory)]) await fsyncPath(parent);
  return aside;
}
