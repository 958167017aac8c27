/** The names under which restores, moves and failovers set data aside, and the commands that read and remove that data. */
import { command } from '../../base/text/command-line.ts';

const suffix = /[.-](?<cause>before-restore|diverged-[\w.-]+)-(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)$/;
const emptyName = /^empty:(\d+):(\d+):([0-7]+):before-restore-/;

export interface SetAsideName {
  readonly isFromRestore: boolean;
  /** When the data was set aside, in ISO 8601. */
  readonly time: string;
}

/** What a name such as `db-before-restore-20260102-100000` says about its data. Undefined for any other name. */
export function parseSetAside(name: string): SetAsideName | undefined {
  const [, cause, year, month, day, hour, minute, second] = suffix.exec(name) ?? [];
  const time = `${year}-${month}-${day}T${hour}:${minute}:${second}Z`;
  return cause === undefined ? undefined : { isFromRestore: cause === 'before-restore', time };
}

/** Whether `name` is the name that a restore or a move gives to the earlier data of the directory `origin`. */
export function isSetAsideFrom(name: string, origin: string): boolean {
  const rest = name.startsWith(origin) ? name.slice(origin.length) : '';
  return /^(\.before-restore|-diverged-[\w.-]+)-\d{8}-\d{6}$/.test(rest);
}

export interface EmptyDirectory {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/**
 * What a restore reports in place of a kept name if it has replaced an empty volume or directory. Nothing is kept on disk, because an undo
 * can create the directory again from this text.
 */
export function emptyKeptName({ uid, gid, mode }: EmptyDirectory, restoreSuffix: string): string {
  return `empty:${uid}:${gid}:${(mode & 0o7777).toString(8)}:${restoreSuffix}`;
}

export function parseEmptyKept(name: string): EmptyDirectory | undefined {
  const [, uid, gid, mode] = emptyName.exec(name) ?? [];
  return mode === undefined ? undefined : { uid: Number(uid), gid: Number(gid), mode: Number.parseInt(mode, 8) };
}

/** The advice that follows a message about a copy that was set aside. */
export function setAsideAdvice(name: string): string {
  return `download its files with ${downloadCommand(name)}; if you do not need them, delete it with ${command('volume', 'rm', '--leftover', name)}`;
}

/** The name by which users refer to all leftovers of an operation. */
export function leftoverIdOf(operationId: string): string {
  return operationId.slice(0, 12);
}

/** The advice that follows a message about the volumes and paths that one operation has kept. */
export function leftoverAdvice(operationId: string, names: readonly string[]): string {
  const [only = '', id] = [names[0], leftoverIdOf(operationId)];
  if (names.length === 1) return setAsideAdvice(only);
  const list = command('volume', 'ls', '--leftover', '--filter', `operation=${id}`);
  return `to download files, find the copy with ${list}; if you need none, delete them with ${command('volume', 'rm', '--leftover', id)}`;
}

/** The command that downloads a volume or directory. It keeps an earlier download, because the same name can hold other data later. */
export function downloadCommand(name: string, hostname?: string): string {
  const file = name
    .slice(-200)
    .replaceAll('/', '-')
    .replace(/^[-.]+/, '');
  return hostname === undefined
    ? command('volume', 'backup', '-o', `${file}.tar.gz`, '--keep-existing', name)
    : command('--node', hostname, 'volume', 'backup', '-o', `${file}-${hostname}.tar.gz`, '--keep-existing', name);
}

/** The response to `GET /tallship/leftover`: what only the node knows about a volume or directory. */
export interface LeftoverUsage {
  /** Absent for a volume on a device. */
  readonly sizeBytes?: number;
  /** When a container last stopped using it, if the node has recorded that. */
  readonly usedAtMs?: number;
  /** The names of the containers that mount it, except those of ended tasks. */
  readonly containers: readonly string[];
  /** An agent of format version 5 omits it. */
  readonly owner?: PathOwner;
}

/**
 * Who has first filled a bind-mounted path. Tallship offers to delete only the cluster's paths, and never deletes the host's. It deletes one
 * with an unknown owner only if the user names it.
 */
export type PathOwner = 'cluster' | 'host' | 'unknown';

/** Why a directory whose owner is not the cluster is kept. */
export const notCreated = 'Tallship has no record of creating it, and other programs of its host may use it';

/** `GET` describes the volume or directory in the parameter `source`, and `DELETE` deletes a directory. */
export const leftoverPath = '/tallship/leftover';
