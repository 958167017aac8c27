/** Decides which backups can serve a request. */
import type { StartRestoreRequest } from '../../../proto/gen/tallship/v1/StartRestoreRequest.ts';
import {
  dumpFor,
  isRestorable,
  isSaved,
  newestFirst,
  type BackupItem,
  type BackupRun,
} from '../../../proto/model/backups.ts';
import { isWithin } from '../../../proto/model/content.ts';
import { describeSource } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { Rehearsal } from './rehearsal.ts';

export type Scope = Pick<StartRestoreRequest, 'source' | 'stack' | 'name' | 'loadCommands'>;
type Choice = Scope & Pick<StartRestoreRequest, 'backup' | 'atMs'>;

export function describeScope({ source, stack }: Pick<Scope, 'source' | 'stack'>): string {
  if (source !== '') return describeSource(source);
  return stack === '' ? 'the cluster' : `stack ${stack}`;
}

/** Includes those that failed or were skipped. A dump keeps only the sources whose files the run lacks, unless `--load` names it. */
export function itemsIn({ items }: BackupRun, scope: Scope): BackupItem[] {
  const { source, stack, name, loadCommands } = scope;
  const isAsked = ({ services: [service = ''] }: BackupItem): boolean =>
    Object.hasOwn(loadCommands, stack !== '' && name !== '' ? new Rehearsal(scope, []).nameOf(service) : service);
  const files = new Set(items.filter(({ kind }) => kind === 'BACKUP_DATA'));
  const dumps = items
    .filter(({ kind }) => kind === 'BACKUP_DUMP')
    .map((dump) => {
      const sources = dump.sources.filter((data) => {
        const own = [...files].find((one) => one.nodeId === dump.nodeId && one.sources[0]?.source === data.source);
        if (own === undefined) return true;
        if (!isAsked(dump) && (isSaved(own) || own.error === leftOut)) return false;
        // Files that failed stay listed, because an older backup may have them.
        if (isAsked(dump) || own.error === '') files.delete(own);
        return true;
      });
      return { ...dump, sources };
    });
  return [...files, ...dumps.filter(({ sources }) => sources.length > 0)].filter((item) => {
    if (source !== '') return item.sources.some((one) => one.source === source);
    return stack === '' || item.stacks.includes(stack);
  });
}

export const leftOut = 'is left out with --skip';

/** Makes the named items count as failed, so that their services are not created either. */
export function skipping(run: BackupRun, names: readonly string[]): BackupRun {
  const isNamed = ({ sources, services, stacks }: BackupItem, name: string): boolean =>
    [...sources.map(({ source }) => source), ...services, ...stacks].includes(name);
  const unknown = names.find((name) => !run.items.some((item) => isNamed(item, name)));
  if (unknown !== undefined) throw new AppError('notFound', `--skip: backup ${run.id} has no data of ${unknown}`);
  const skipped = { snapshotId: '', error: leftOut };
  return {
    ...run,
    items: run.items.map((item) => (names.some((name) => isNamed(item, name)) ? { ...item, ...skipped } : item)),
  };
}

/** Nothing that the restore brings back is newer than this. */
function timeOf(run: BackupRun, scope: Scope): number {
  const saved = [
    ...itemsIn(run, scope),
    ...run.items.filter(({ kind }) => kind === 'BACKUP_STATE' && scope.source === ''),
  ].filter(isSaved);
  return Math.max(run.startedAtMs, ...saved.map(({ capturedAtMs }) => capturedAtMs));
}

function failedItems(run: BackupRun, scope: Scope): BackupItem[] {
  const isNeeded = ({ kind }: BackupItem): boolean => kind === 'BACKUP_STATE' && scope.source === '';
  return [...itemsIn(run, scope), ...run.items.filter(isNeeded)].filter(({ error }) => error !== '');
}

/** What a user needs to choose between a newer partial backup and an older complete one. */
export function explainPassedOver(run: BackupRun, scope: Scope): string {
  const id = run.id.slice(0, 12);
  const names = failedItems(run, scope).map(({ name }) => name);
  const time = new Date(run.startedAtMs).toISOString();
  return `backup ${id} is newer (${time}), but lacks ${names.join(', ')}; restore the rest from it with --backup ${id}`;
}

export interface Candidates {
  /** Newest first. Never empty. */
  readonly runs: readonly BackupRun[];
  /** Those that fit the request too, but lack some of the data. */
  readonly incomplete: readonly BackupRun[];
}

export function candidatesOf(all: readonly BackupRun[], choice: Choice): Candidates {
  const { backup, atMs = Infinity, source } = choice;
  const named = newestFirst(all.filter((run) => isRestorable(run) && run.id.startsWith(backup)));
  if (named.length === 0) {
    throw new AppError('notFound', backup === '' ? 'the repository has no backup yet' : `no such backup: ${backup}`);
  }
  if (backup !== '' && named.length > 1) throw new AppError('invalid', `several backups start with ${backup}`);
  const listing = named.filter((run) => itemsIn(run, choice).some(isSaved));
  if (source !== '' && listing.length === 0) throw lacking(named, choice);
  // A stack without data is only in the state, and so may be in any backup.
  const relevant = source === '' ? named : listing;
  if (backup !== '') return { runs: relevant, incomplete: [] };
  const timely = relevant.filter((run) => timeOf(run, choice) <= atMs);
  const [newest] = timely;
  const oldest = relevant.at(-1);
  if (newest === undefined) {
    const time = new Date(oldest === undefined ? 0 : timeOf(oldest, choice)).toISOString();
    throw new AppError('notFound', `no backup of ${describeScope(choice)} is that old; the oldest is from ${time}`);
  }
  // A dump stands in for files that failed, unless another backup has them.
  const saved = new Set(timely.flatMap(({ items }) => items.filter(isSaved).map(({ name }) => name)));
  const runs = timely.filter((run) =>
    failedItems(run, choice).every((item) => !saved.has(item.name) && dumpFor(item, run.items) !== undefined),
  );
  if (runs.length > 0) return { runs, incomplete: timely.filter((run) => !runs.includes(run)) };
  const advice = `restore what the newest one has with --backup ${newest.id}`;
  throw new AppError('failedPrecondition', `no backup has all of ${describeScope(choice)}; ${advice}`);
}

function lacking(runs: readonly BackupRun[], choice: Choice): AppError {
  const { source, backup } = choice;
  const items = runs.flatMap((run) => run.items);
  const outer = items
    .flatMap(({ sources }) => sources)
    .find((one) => one.source !== source && isWithin(source, one.source));
  const [unsaved] = runs.flatMap((run) => itemsIn(run, choice));
  const isStack = items.some(({ stacks }) => stacks.includes(source));
  const detail =
    (unsaved && (unsaved.skipped || `backing it up failed with: ${unsaved.error}`)) ??
    (outer && `it is part of ${outer.source}; restore that, perhaps with --as`) ??
    (isStack ? `to restore the stack, use --stack ${source}` : 'see `tsctl backup ls latest`');
  const place = backup === '' ? 'no backup has' : `backup ${backup} does not have`;
  return new AppError('notFound', `${place} ${describeSource(source)}: ${detail}`);
}
