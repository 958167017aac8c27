import { closeSync, lstatSync, mkdirSync, readlinkSync, statSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { basename, dirname, join, normalize, resolve } from 'node:path';
import { AppError } from '../../proto/rpc/error.ts';
import { Descriptor, findInside, openFlags, openInside, realPathInside } from '../host/index.ts';
import type { MountPoint } from './container.ts';
import type { Context } from './context.ts';
import type { PathStat } from './port.ts';
import type { Unit } from './unit.ts';

/** A container's file tree as seen from outside, and how to let go of it. */
export interface FileView extends AsyncDisposable {
  /** Stands for the container's `/`. Only to be used with `openInside`: the tree may hold hostile links. */
  readonly root: string;
}

/** A running container shows its tree with all mounts; of another one the layer is mounted for the time of the visit. */
export async function viewFiles(context: Context, unit: Unit): Promise<FileView> {
  if (unit.container.pid > 0)
    return { root: `/proc/${unit.container.pid}/root`, [Symbol.asyncDispose]: async () => {} };
  const { path, leave } = await context.images.visitRoot(unit.id);
  return { root: path, [Symbol.asyncDispose]: leave };
}

/** Where a path of a container is found. */
export interface ResolvedPath {
  readonly root: string;
  /** From the root on. A slash at its end asks for the folder that a link there leads to. */
  readonly path: string;
  /** The same path as the container itself has it. */
  readonly inside: string;
}

/** A volume of a stopped container is not mounted in its tree: paths below it are looked up at its source. */
export function resolveContainerPath(unit: Unit, view: FileView, request: string): ResolvedPath {
  const inside = normalize(join('/', request.replace(/\/\.$/, '/')));
  const usual = { root: view.root, path: inside, inside };
  if (unit.container.pid > 0) return usual;
  const mounts = unit.container.mounts.filter(({ source }) => source !== '');
  const deepest = mountContaining(mounts, inside);
  if (deepest === undefined) return usual;
  const { source, destination } = deepest;
  const rest = inside.slice(destination.length);
  if (statSync(source).isDirectory()) return { root: source, path: rest || '/', inside };
  return { root: dirname(source), path: join('/', basename(source), rest), inside };
}

/** The innermost mount at or above a path. */
export function mountContaining(mounts: readonly MountPoint[], path: string): MountPoint | undefined {
  const above = mounts.filter(({ destination }) => `${path}/`.startsWith(`${destination}/`));
  return above.toSorted((a, b) => b.destination.length - a.destination.length)[0];
}

const linksMax = 40;

/** Where a path leads, link by link: one in a volume may lead out of it. Throws `notFound` with the path as `shown`. */
export function followPath(unit: Unit, view: FileView, path: string, shown: string): string {
  const left = path.split('/');
  let reached = '/';
  for (let links = 0; left.length > 0;) {
    const next = join(reached, left.shift() ?? '');
    const target = next === reached ? undefined : linkAt(resolveContainerPath(unit, view, next), shown);
    if (target === undefined) reached = next;
    else if (++links > linksMax) throw new AppError('invalid', `${shown}: too many levels of symbolic links`);
    else {
      left.unshift(...target.split('/'));
      if (target.startsWith('/')) reached = '/';
    }
  }
  return reached;
}

function linkAt(place: ResolvedPath, shown: string): string | undefined {
  using held = holdPath(place, shown);
  const isLink = lstatSync(held.path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink ? readlinkSync(held.path) : undefined;
}

/** A file's folder, held open, and its name in it: what happens to the way there does not matter any more. */
export interface HeldName extends Disposable {
  /** Path through the descriptor, for calls that do not follow a last link. */
  readonly path: string;
  readonly folder: string;
  readonly name: string;
}

/** Throws `notFound` with Docker's text when the folder is missing. */
export function holdName(root: string, path: string, shown = path): HeldName {
  const descriptor = findInside(root, dirname(path), openFlags.path | openFlags.directory);
  if (descriptor === undefined) throw missing(shown);
  return heldName(new Descriptor(descriptor), basename(path));
}

function heldName(parent: Descriptor, name: string): HeldName {
  return { path: `${parent.path}/${name}`, folder: parent.path, name, [Symbol.dispose]: () => closeSync(parent.fd) };
}

/**
 * Makes a folder of a container and those above it, where they are missing; also that to which a link leads in vain.
 * Links are followed as often as the kernel does.
 */
export function makeDirectories(root: string, path: string, linksLeft = 40): void {
  try {
    closeSync(openInside(root, path, openFlags.path | openFlags.directory));
  } catch (error) {
    if (path === '/' || !(error instanceof AppError && error.code === 'notFound')) throw error;
    makeDirectories(root, dirname(path), linksLeft);
    using held = holdName(root, path);
    const present = lstatSync(held.path, { throwIfNoEntry: false });
    if (present === undefined) mkdirSync(held.path, 0o755);
    else if (present.isSymbolicLink() && linksLeft > 0)
      makeDirectories(root, resolve(dirname(path), readlinkSync(held.path)), linksLeft - 1);
    else throw new AppError('invalid', `Cannot mkdir: ${path} is not a directory`);
  }
}

/** As `holdName`; of a path with a slash at its end the folder itself, under no name. */
export function holdPath({ root, path }: ResolvedPath, shown: string): HeldName {
  if (!path.endsWith('/')) return holdName(root, path, shown);
  const descriptor = findInside(root, path, openFlags.path | openFlags.directory);
  if (descriptor === undefined) {
    const other = findInside(root, path.replace(/\/+$/, ''), openFlags.path);
    if (other === undefined) throw missing(shown);
    closeSync(other);
    throw new AppError('invalid', `${shown} is not a directory`);
  }
  return heldName(new Descriptor(descriptor), '.');
}

function missing(shown: string): AppError {
  return new AppError('notFound', `Could not find the file ${shown}`);
}

/** A path as errors name it. */
export function shownPath({ container }: Unit, path: string): string {
  return `${path} in container ${container.name}`;
}

export function statResolvedPath(place: ResolvedPath, shown: string): PathStat {
  using held = holdPath(place, shown);
  const stats = lstatSync(held.path, { throwIfNoEntry: false });
  if (stats === undefined) throw missing(shown);
  return {
    name: basename(place.inside) || '/',
    size: stats.size,
    mode: goMode(stats),
    mtime: stats.mtime.toISOString(),
    linkTarget: stats.isSymbolicLink() ? linkTarget(place, readlinkSync(held.path)) : '',
  };
}

/** Where a link ends, as an absolute path of the container; for a broken one where it points. */
function linkTarget({ root, path, inside }: ResolvedPath, text: string): string {
  const next = normalize(join(text.startsWith('/') ? '/' : dirname(inside), text));
  if (path !== inside) return next;
  try {
    const end = realPathInside(root, path);
    return end === root || end.startsWith(`${root}/`) ? end.slice(root.length) || '/' : end;
  } catch {
    return next;
  }
}

/** Go's `os.FileMode`: permission bits below, its own type bits above. */
export function goMode(stats: Stats): number {
  const types: readonly [boolean, number][] = [
    [stats.isDirectory(), 2 ** 31],
    [stats.isSymbolicLink(), 2 ** 27],
    [stats.isBlockDevice() || stats.isCharacterDevice(), 2 ** 26],
    [stats.isFIFO(), 2 ** 25],
    [stats.isSocket(), 2 ** 24],
    [(stats.mode & 0o4000) !== 0, 2 ** 23],
    [(stats.mode & 0o2000) !== 0, 2 ** 22],
    [stats.isCharacterDevice(), 2 ** 21],
    [(stats.mode & 0o1000) !== 0, 2 ** 20],
  ];
  return types.reduce((sum, [present, bit]) => sum + (present ? bit : 0), stats.mode & 0o777);
}
