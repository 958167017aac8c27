/** What managers, agents and the CLI share about backups. manager/backups/README.md describes the repository's layout. */
import type { BackupItem } from '../gen/tallship/v1/BackupItem.ts';
import type { BackupRun } from '../gen/tallship/v1/BackupRun.ts';
import type { BackupTarget } from '../gen/tallship/v1/BackupTarget.ts';

export type { BackupConfig } from '../gen/tallship/v1/BackupConfig.ts';
export type { BackupRetention } from '../gen/tallship/v1/BackupRetention.ts';
export type { BackupSource } from '../gen/tallship/v1/BackupSource.ts';
export type { BackupItem, BackupRun, BackupTarget };

export const backupConfigId = 'backups';

/** Every restic snapshot holds this one directory or file, at its root. */
export const backupEntryName = 'data';

/** All that a host needs to open the repository. */
export interface Repository {
  readonly target: BackupTarget;
  readonly recoveryKey: string;
}

/** The target as the user writes it, without credentials. */
export function describeTarget({ s3, sftp, directory }: BackupTarget): string {
  if (s3 !== undefined) return `s3:${s3.url}`;
  if (sftp === undefined) return directory?.path ?? '';
  const host = sftp.host.includes(':') ? `[${sftp.host}]` : sftp.host;
  return `sftp://${sftp.user}@${host}:${sftp.port}/${sftp.path}`;
}

export function backupItem(fields: Pick<BackupItem, 'kind' | 'name'> & Partial<BackupItem>): BackupItem {
  return {
    nodeId: '',
    hostname: '',
    snapshotId: '',
    error: '',
    skipped: '',
    capturedAtMs: 0,
    bytes: 0,
    addedBytes: 0,
    method: '',
    frozenMs: 0,
    sources: [],
    services: [],
    stacks: [],
    restoreCommand: [],
    digests: [],
    ...fields,
  };
}

export function isSaved({ snapshotId }: BackupItem): boolean {
  return snapshotId !== '';
}

export function isRestorable({ manifestId }: BackupRun): boolean {
  return manifestId !== '';
}

export function isFinished({ state }: BackupRun): boolean {
  return state !== 'BACKUP_QUEUED' && state !== 'BACKUP_RUNNING';
}

export function newestFirst(runs: readonly BackupRun[]): BackupRun[] {
  const timeOf = (run: BackupRun): number => run.startedAtMs || run.createdAtMs;
  return runs.toSorted((a, b) => timeOf(b) - timeOf(a) || a.id.localeCompare(b.id));
}

/** Why a finished run is not complete, in one line. */
export function problemOf({ error, items }: BackupRun): string {
  const failed = items.filter((item) => item.error !== '');
  const [first] = failed;
  if (error !== '' || first === undefined) return error;
  return `${first.name}: ${first.error}${failed.length > 1 ? ` (and ${failed.length - 1} more)` : ''}`;
}
