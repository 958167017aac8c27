/** What managers, agents and the CLI share about backups. manager/backups/README.md describes the repository's layout. */
import { listSome } from '../../base/text/list-some.ts';
import type { BackupConfig } from '../../gen/tallship/v1/BackupConfig.ts';
import type { BackupItem } from '../../gen/tallship/v1/BackupItem.ts';
import type { BackupRun } from '../../gen/tallship/v1/BackupRun.ts';
import type { BackupTarget } from '../../gen/tallship/v1/BackupTarget.ts';
import type { BackupVerification } from '../../gen/tallship/v1/BackupVerification.ts';

export type { BackupRetention } from '../../gen/tallship/v1/BackupRetention.ts';
export type { BackupSource } from '../../gen/tallship/v1/BackupSource.ts';
export type { RepositoryKeys } from '../../gen/tallship/v1/RepositoryKeys.ts';
export type { BackupConfig, BackupItem, BackupRun, BackupTarget };

export const backupConfigId = 'backups';

/** The name of the single directory or file at the root of every restic snapshot. */
export const backupEntryName = 'data';

/** A backup repository with its recovery key. Only managers and `tsctl` have the recovery key. */
export interface Repository {
  readonly target: BackupTarget;
  readonly recoveryKey: string;
  /** The earlier time as of which a restore reads the repository's bucket. */
  readonly asOfMs?: number;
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

/** The item's display name. An anonymous volume is named by its service and mount target, plus the slot number if that is above 1. */
export function labelOf({ kind, name, sources: [data] }: BackupItem): string {
  if (kind !== 'BACKUP_DATA' || data?.anonymous === undefined) return name;
  const { service, slot, target } = data.anonymous;
  return `${service}${slot > 1 ? `.${slot}` : ''}:${target}`;
}

/** Whether a database dump can be loaded into the volume or directory whose files the backup item `files` holds. */
export function canFill(dump: BackupItem, files: BackupItem): boolean {
  if (dump.kind !== 'BACKUP_DUMP' || files.kind !== 'BACKUP_DATA' || dump.nodeId !== files.nodeId) return false;
  return dump.sources.some(({ source }) => source === files.sources[0]?.source);
}

/** The saved database dump that a restore can load instead of a backup item's files. */
export function dumpFor(files: BackupItem, items: readonly BackupItem[]): BackupItem | undefined {
  return items.find((item) => isSaved(item) && canFill(item, files));
}

export function isRestorable({ manifestId }: BackupRun): boolean {
  return manifestId !== '';
}

/** Whether a run covers the whole cluster. Only such a run says whether the cluster is backed up. */
export function isWhole({ stack }: BackupRun): boolean {
  return stack === undefined;
}

export function isFinished({ state }: BackupRun): boolean {
  return state !== 'BACKUP_QUEUED' && state !== 'BACKUP_RUNNING';
}

/** Whether the last verification found that the run lacks data. The run's state says only how it ended. */
export function isDamaged({ id }: BackupRun, verification: BackupVerification | undefined): boolean {
  return verification?.damagedRunIds.includes(id) === true;
}

export function describeDamage({ id }: BackupRun): string {
  return `backup ${id.slice(0, 12)} is damaged: the last verification found that it lacks data, so a restore from it may fail`;
}

export function statusOf({ state }: BackupRun): string {
  return state.slice('BACKUP_'.length).toLowerCase();
}

/** The words that follow "backup ID" to say that a run covers only one stack. Empty for a run of the whole cluster. */
export function stackSuffixOf({ stack }: BackupRun): string {
  return stack === undefined ? '' : ` of stack ${stack}`;
}

/** A number that is higher for a later run, even if the clock was set back between the runs. */
export function orderOf({ sortedAtMs, startedAtMs, createdAtMs }: BackupRun): number {
  return sortedAtMs ?? (startedAtMs || createdAtMs);
}

export function newestFirst(runs: readonly BackupRun[]): BackupRun[] {
  return runs.toSorted((a, b) => orderOf(b) - orderOf(a) || a.id.localeCompare(b.id));
}

/** Groups the backup items by volume name or host path. Each group keeps the order of `runs`. */
export function itemsBySource(runs: readonly BackupRun[]): Map<string, { run: BackupRun; item: BackupItem }[]> {
  return Map.groupBy(
    runs.flatMap((run) => run.items.flatMap((item) => item.sources.map(({ source }) => ({ source, run, item })))),
    ({ source }) => source,
  );
}

/** Why a finished run is not complete, in one line. */
export function problemOf({ error, items }: BackupRun): string {
  const failed = items.filter((item) => item.error !== '');
  const [first] = failed;
  if (error !== '' || first === undefined) return error;
  return `${labelOf(first)}: ${first.error}${failed.length > 1 ? ` (and ${failed.length - 1} more)` : ''}`;
}

const failuresShownMax = 3;

/** Why a finished run is not complete. Unlike `problemOf`, it names several errors, each once, with the items that have it. */
function failuresOf({ error, items }: BackupRun): string {
  if (error !== '') return error;
  const failed = items.filter((item) => item.error !== '');
  const groups = [...Map.groupBy(failed, (item) => item.error)];
  const shown = groups
    .slice(0, failuresShownMax)
    .map(([text, own]) => `${listSome(own.map(labelOf), failuresShownMax)}: ${text}`);
  const hidden = groups.slice(failuresShownMax).flatMap(([, own]) => own).length;
  return shown.join('; ') + (hidden > 0 ? ` (and ${hidden} more)` : '');
}

export const overdueMs = 3_600_000;

/** Describes in one sentence what is wrong with the backups. Undefined if nothing is wrong, or if backups are off or paused. */
export function backupProblem(
  config: BackupConfig | undefined,
  runs: readonly BackupRun[],
  nowMs: number,
): string | undefined {
  if (config?.target === undefined || config.paused !== '') return undefined;
  const last = newestFirst(runs.filter(isWhole)).find(isFinished);
  if (last?.state === 'BACKUP_FAILED') return `the last backup failed: ${failuresOf(last)}`;
  if (last?.state === 'BACKUP_PARTIAL') return `the last backup is incomplete: ${failuresOf(last)}`;
  if (config.nextRunAtMs > 0 && nowMs - config.nextRunAtMs > overdueMs)
    return 'a scheduled backup is more than an hour late';
  if (last?.retentionError) return `old backups could not be removed: ${last.retentionError}`;
  const [damage] = config.verification?.errors ?? [];
  return damage === undefined ? undefined : `the backups failed verification: ${damage}`;
}

export function describeUnlisted(count: number): string {
  const backups = count === 1 ? '1 backup of another cluster' : `${count} backups of other clusters`;
  return `the repository also has ${backups}, not listed here; \`tsctl backup restore --cluster --dry-run\` names the newest, or with --time an older one`;
}

/** The IDs of the damaged backups that only a verification knows of. A repository can also hold those of other clusters. */
export function unrecordedRunIdsOf(runs: readonly BackupRun[], verification: BackupConfig['verification']): string[] {
  return (verification?.unrecordedRunIds ?? []).filter((id) => runs.every((run) => run.id !== id));
}
