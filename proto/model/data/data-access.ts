/** The label that overrides database detection, and the rule for which writers exclude each other. */
import { isWithin } from '../images/content.ts';
import { normalizeSource } from './data-source.ts';
import { isDatabasePath, programOf, serverOf, type Process } from './database-servers.ts';
import { label, readLabel } from '../labels/table.ts';
import type { Labels } from '../labels/types.ts';

export const accessLabel = label.access.key;

export type Access = 'single-writer' | 'shared';

export function parseAccess(value: string | undefined): Access | undefined {
  return accessOf({ [accessLabel]: value ?? '' });
}

/** The access mode that the labels of a volume declare, if any. */
export function accessOf(labels: Labels): Access | undefined {
  return readLabel(labels, label.access);
}

/**
 * The access mode that the labels of a service declare for a mount. `names` lists the names that may refer to the mount: its source and
 * target.
 */
export function accessOfMount(labels: Labels, names: readonly string[]): Access | undefined {
  const entries = readLabel(labels, label.mountAccess) ?? [];
  const own = names.map(normalizeSource);
  return (entries.find(({ name }) => own.includes(name)) ?? entries.find(({ name }) => name === ''))?.value;
}

export interface WritableMount {
  /** The volume name or host path, as users know it. */
  readonly source: string;
  /** The mounted location, normalized so that the paths of different writers can be compared. */
  readonly path: string;
  readonly target: string;
  readonly access: Access | undefined;
}

/** One process's use of one writable mount. For a database server, `path` is its data directory. */
export interface Writer extends WritableMount {
  /** The database server that keeps its data here; empty for any other use. */
  readonly engine: string;
  /**
   * Identifies a program that may be an unrecognized database server, and is equal for two instances of that program. Empty if the process
   * is a one-off or a known server.
   */
  readonly program: string;
  /** Whether the mount target is a path where a well-known database server keeps its data. */
  readonly isDatabasePath: boolean;
}

export function writersOf<M extends WritableMount>(command: Process, mounts: readonly M[]): (M & Writer)[] {
  if (mounts.length === 0) return [];
  const { engine = '', directories = [] } = serverOf(command) ?? {};
  const deepestFirst = mounts.toSorted((a, b) => b.target.length - a.target.length);
  const [served] = directories.flatMap((directory) => {
    const mount = deepestFirst.find(({ target }) => isWithin(directory, target));
    return mount === undefined ? [] : [{ mount, path: mount.path + directory.slice(mount.target.length) }];
  });
  // Leave `program` empty for a known database server. Its other mounts hold sockets, scripts or backups, which servers may share.
  const program = served === undefined && !command.isOneOff ? programOf(command) : '';
  return mounts.map((mount) => ({
    ...mount,
    ...(mount === served?.mount ? { engine, path: served.path } : { engine: '' }),
    program,
    isDatabasePath: isDatabasePath(mount.target),
  }));
}

export function overlaps(a: Pick<Writer, 'path'>, b: Pick<Writer, 'path'>): boolean {
  return isWithin(a.path, b.path) || isWithin(b.path, a.path);
}

/**
 * Whether two writers of the same data must never run at once. `hasUnknownServer` says that the data belongs to a database server, but that
 * no recognized server uses it. Either program may then be that server, so a second instance of the program would be a second server.
 */
export function areRivals(a: Writer, b: Writer, hasUnknownServer: () => boolean): boolean {
  if (!overlaps(a, b) || a.access === 'shared' || b.access === 'shared') return false;
  if (excludes(a, b) || excludes(b, a)) return true;
  if (a.engine !== '' || b.engine !== '') return a.engine === b.engine;
  return a.program !== '' && a.program === b.program && hasUnknownServer();
}

/**
 * Whether `declared` is a single-writer mount that `other` also writes to. Mounting a parent directory, such as the host's root, does not
 * count as using the data.
 */
function excludes(declared: Writer, other: Writer): boolean {
  return (
    declared.access === 'single-writer' && (other.source === declared.source || isWithin(other.path, declared.path))
  );
}

/** Advice on the label that tells the cluster that several writers of a mount are intended. */
export function sharingAdvice({ source, target }: Pick<WritableMount, 'source' | 'target'>): string {
  const setting = source.startsWith('/')
    ? `the service ${accessLabel}=${target}=shared`
    : `the volume ${accessLabel}=shared`;
  return `if several writers are safe, label ${setting}`;
}
