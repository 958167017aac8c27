import { Command } from 'commander';
import {
  describeDamage,
  describeUnlisted,
  isDamaged,
  isFinished,
  isSaved,
  labelOf,
  statusOf,
  problemOf,
  type BackupItem,
  type BackupRun,
} from '../../../proto/model/backups/backups.ts';
import { describeRehearsal } from '../../../proto/model/backups/rehearsal.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note } from '../../base/io.ts';
import type { Context } from '../../context.ts';
import { printList, withListFlags, type ListFlags, type Listing } from '../../output/list.ts';
import { printableCell } from '../../output/table.ts';
import { decimalSize, shortId } from '../../output/units.ts';
import { isForReading, isOfRepository, noteListed } from '../shared/problems.ts';
import { callBackups } from '../shared/backups.ts';

export function formatTime(atMs: number): string {
  return atMs === 0 ? '' : new Date(atMs).toISOString().replace(/\.\d+/, '');
}

export function totalOf({ items }: BackupRun, field: 'bytes' | 'addedBytes'): string {
  return decimalSize(items.filter(isSaved).reduce((sum, item) => sum + item[field], 0));
}

type ListedRun = BackupRun & { readonly isDamaged?: true };

const runListing: Listing<ListedRun> = {
  id: ({ id }, full) => shortId(id, full),
  columns: [
    { title: 'ID', value: ({ id }, full) => shortId(id, full) },
    { title: 'TIME', value: ({ startedAtMs, createdAtMs }) => formatTime(startedAtMs || createdAtMs) },
    {
      title: 'STATUS',
      value: (run) =>
        statusOf(run) + (run.isDamaged ? ' (damaged)' : '') + (run.stack === undefined ? '' : ` (stack ${run.stack})`),
    },
    {
      title: 'ITEMS',
      value: ({ items }) => `${items.filter(isSaved).length}/${items.filter(({ skipped }) => skipped === '').length}`,
    },
    { title: 'SIZE', value: (run) => totalOf(run, 'bytes') },
    { title: 'ADDED', value: (run) => totalOf(run, 'addedBytes') },
    {
      title: 'TOOK',
      value: (run) =>
        isFinished(run) && run.startedAtMs > 0 ? `${Math.ceil((run.finishedAtMs - run.startedAtMs) / 1000)}s` : '',
    },
    { title: 'ERROR', value: (run) => problemOf(run) || (run.retentionError && `retention: ${run.retentionError}`) },
  ],
};

export const itemListing: Listing<BackupItem> = {
  id: ({ name }) => name,
  columns: [
    { title: 'ITEM', value: (item, full) => (full ? item.name : labelOf(item)) },
    { title: 'NODE', value: ({ hostname }) => hostname },
    { title: 'METHOD', value: ({ method, frozenMs }) => (frozenMs > 0 ? `${method} (${frozenMs}ms)` : method) },
    { title: 'SIZE', value: (item) => (isSaved(item) ? decimalSize(item.bytes) : '') },
    { title: 'ADDED', value: (item) => (isSaved(item) ? decimalSize(item.addedBytes) : '') },
    { title: 'TIME', wide: true, value: (item) => (isSaved(item) ? formatTime(item.capturedAtMs) : '') },
    { title: 'SNAPSHOT', wide: true, value: ({ snapshotId }, full) => shortId(snapshotId, full) },
    {
      title: 'STATUS',
      value: (item) =>
        isSaved(item)
          ? 'saved'
          : item.skipped
            ? `skipped: ${item.skipped}`
            : `failed${item.error && `: ${item.error}`}`,
    },
  ],
};

export function findRun<Run extends Pick<BackupRun, 'id'>>(runs: readonly Run[], reference: string): Run {
  const [run, other] =
    reference === 'latest' ? runs.slice(0, 1) : runs.filter(({ id }) => reference !== '' && id.startsWith(reference));
  if (other !== undefined) throw new AppError('invalid', `several backups begin with ${reference}`);
  if (run === undefined) throw new AppError('notFound', `backup ${reference} not found`);
  return run;
}

export function listCommand(context: Context): Command {
  const command = new Command('ls')
    .alias('list')
    .description('List backups, newest first, or the items of one')
    .argument('[backup]', 'its ID, or latest');
  return withListFlags(command).action(async (reference: string | undefined, flags: ListFlags) => {
    const { runs, repository, paused, unlistedRuns, verification, lastRehearsal } = await callBackups(
      context,
      (api, options) => api.getBackups({}, options),
    );
    if (unlistedRuns > 0) note(context.io, `warning: ${describeUnlisted(unlistedRuns)}`);
    const listed = runs.map((run): ListedRun => (isDamaged(run, verification) ? { ...run, isDamaged: true } : run));
    if (reference === undefined) await printList(context.io, runListing, listed, flags);
    else {
      const run = findRun(runs, reference);
      const { items, stack } = run;
      await printList(context.io, itemListing, items, flags);
      if (isDamaged(run, verification)) note(context.io, `warning: ${describeDamage(run)}`);
      if (stack !== undefined) note(context.io, `This backup has only stack ${stack}.`);
    }
    const isOverview = reference === undefined && isForReading(flags);
    if (isOverview && lastRehearsal !== undefined)
      note(
        context.io,
        printableCell(
          `The rehearsal of ${formatTime(lastRehearsal.finishedAtMs)} ${describeRehearsal(lastRehearsal)}.`,
        ),
      );
    if (repository === '') note(context.io, 'Backups are not configured. See `tsctl backup configure --help`.');
    else if (paused !== '') note(context.io, `Backups are off (${paused}).`);
    else await noteListed(context, (entry) => isOfRepository(entry) || (isOverview && entry.kind === 'backup-failed'));
  });
}
