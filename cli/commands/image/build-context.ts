import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve, sep } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import dockerignore from '@balena/dockerignore';
import { AppError } from '../../../proto/rpc/error.ts';
import { packFiles } from '../../client/tar.ts';
import type { Io } from '../../base/io.ts';
import { readNamed } from '../../base/read-file.ts';

export interface BuildContext {
  readonly archive: Readable;
  /** Path of the Dockerfile in the archive. */
  readonly dockerfile: string;
  /** Removes temporary files. */
  readonly dispose: () => void;
}

/** Unlikely to collide with a file in the context. */
const addedName = '.dockerfile.tsctl';

/**
 * The directory without the paths in `.dockerignore`. A Dockerfile from outside it or from standard input is added to the archive;
 * `file` may also be its text.
 */
export async function openBuildContext(
  io: Io,
  directory: string,
  file: string | Uint8Array | undefined,
): Promise<BuildContext> {
  if (directory === '-') return contextFromInput(await buffer(io.stdin));
  const root = resolve(io.cwd, directory);
  requireDirectory(root);
  if (file instanceof Uint8Array) return withOwnDockerfile(root, file);
  const path = file === undefined ? defaultDockerfile(root) : resolve(io.cwd, file);
  const inside = relative(root, path).replaceAll(sep, '/');
  const isInside = file !== '-' && !inside.startsWith('..');
  if (isInside && statSync(path, { throwIfNoEntry: false }) === undefined) {
    throw new AppError('notFound', `Dockerfile ${path} does not exist; set its path with -f or build.dockerfile`);
  }
  if (!isInside) return withOwnDockerfile(root, file === '-' ? await buffer(io.stdin) : readNamed(path));
  const archive = packFiles({ directory: root, names: filesOf(root, inside), exact: true });
  return { archive, dockerfile: inside, dispose: () => undefined };
}

/** A directory without what its `.dockerignore` names, for use as a named context. */
export function packContext(root: string): Readable {
  requireDirectory(root);
  return packFiles({ directory: root, names: filesOf(root, undefined), exact: true });
}

function requireDirectory(root: string): void {
  if (statSync(root, { throwIfNoEntry: false })?.isDirectory() !== true) {
    throw new AppError('notFound', `build context ${root} does not exist or is not a directory`);
  }
}

/** Docker also accepts the name in lower case. */
function defaultDockerfile(root: string): string {
  const paths = [join(root, 'Dockerfile'), join(root, 'dockerfile')] as const;
  return paths.find((path) => existsSync(path)) ?? paths[0];
}

function withOwnDockerfile(root: string, text: Uint8Array): BuildContext {
  const names = filesOf(root, undefined);
  return withAddedFile(text, (extra) => packFiles({ directory: root, names, exact: true, extra }));
}

function withAddedFile(text: Uint8Array, pack: (extra: { directory: string; name: string }) => Readable): BuildContext {
  const directory = mkdtempSync(join(tmpdir(), 'tsctl-build-'));
  writeFileSync(join(directory, addedName), text);
  const dispose = (): void => rmSync(directory, { recursive: true, force: true });
  return { archive: pack({ directory, name: addedName }), dockerfile: addedName, dispose };
}

/** The magic numbers of gzip, bzip2, xz and zstd. That of tar is at byte 257. */
const packedMarks = ['1f8b', '425a68', 'fd377a58', '28b52ffd'];

/** Standard input holds an archive of the whole context, or a Dockerfile that needs none. */
function contextFromInput(input: Buffer): BuildContext {
  const start = input.subarray(0, 4).toString('hex');
  const isArchive =
    packedMarks.some((mark) => start.startsWith(mark)) || input.subarray(257, 262).toString() === 'ustar';
  if (isArchive) return { archive: Readable.from([input]), dockerfile: 'Dockerfile', dispose: () => undefined };
  return withAddedFile(input, ({ directory, name }) => packFiles({ directory, names: [name] }));
}

function filesOf(root: string, dockerfile: string | undefined): string[] {
  const rules = readRules(root, dockerfile);
  const ignore = dockerignore.default({ ignorecase: false }).add([...rules]);
  const accepts = ignore.createFilter();
  // With a `!` rule, an ignored directory may still contain included files.
  const hasExceptions = rules.some((rule) => rule.startsWith('!'));
  const walk = (directory: string): string[] =>
    readdirSync(join(root, directory), { withFileTypes: true }).flatMap((entry) => {
      const path = directory === '' ? entry.name : `${directory}/${entry.name}`;
      const isWanted = accepts(path);
      const below = entry.isDirectory() && (isWanted || hasExceptions) ? walk(path) : [];
      return isWanted || below.length > 0 ? [path, ...below] : [];
    });
  // The build needs these two even if they are ignored.
  const needed = [dockerfile, '.dockerignore'].filter(
    (path) => path !== undefined && statSync(join(root, path), { throwIfNoEntry: false }) !== undefined,
  );
  return [...new Set([...walk(''), ...needed.filter((path) => path !== undefined)])];
}

/** `Dockerfile.dockerignore` takes precedence over `.dockerignore`. */
function readRules(root: string, dockerfile: string | undefined): string[] {
  for (const name of [dockerfile === undefined ? undefined : `${dockerfile}.dockerignore`, '.dockerignore']) {
    if (name === undefined) continue;
    try {
      const lines = readFileSync(join(root, name), 'utf8').split(/\r?\n/);
      return lines.map((line) => line.trim()).filter((line) => line !== '' && !line.startsWith('#'));
    } catch {
      // Most contexts have none.
    }
  }
  return [];
}
