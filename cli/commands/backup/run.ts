import { Command } from 'commander';
import { newId } from '../../../proto/base/index.ts';
import { isFinished, labelOf, problemOf, stackSuffixOf, type BackupRun } from '../../../proto/model/backups/backups.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { note, print } from '../../base/io.ts';
import { serviceCall } from '../../client/call-service.ts';
import type { Context } from '../../context.ts';
import { printList } from '../../output/list.ts';
import { shortId } from '../../output/units.ts';
import { followOperation } from '../shared/follow-operation.ts';
import { printableCell } from '../../output/table.ts';
import { callBackups } from '../shared/backups.ts';
import { itemListing, totalOf } from './list.ts';

/**
 * How often a running backup is polled. The period is longer than for other operations, because each response lists every item of the
 * backup.
 */
const pollPeriodMs = 500;

export function runCommand(context: Context): Command {
  const { io } = context;
  return new Command('run')
    .description('Back up everything, or one stack, now; fails unless every item was saved')
    .option('-d, --detach', 'print the ID of the backup without waiting')
    .option('--stack <name>', "back up only this stack's data; its deployer may do this too")
    .action(async ({ detach, stack }: { detach?: boolean; stack?: string }) => {
      if (stack === '') throw new AppError('invalid', '--stack is empty');
      const queued = await ask(context, newId(), stack);
      if (detach) return print(io, shortId(queued.id));
      const run = await waitForRun(context, queued);
      const items = run.items.map((item) => ({ ...item, name: labelOf(item) }));
      if (run.state !== 'BACKUP_FAILED') await printList(io, itemListing, items, { trunc: false });
      requireComplete(context, run);
      if (stack === undefined) await warnOfDamage(context);
    });
}

async function warnOfDamage(context: Context): Promise<void> {
  // Ignore a failed request, because the backup itself has succeeded.
  const overview = await callBackups(context, (api, options) => api.getBackups({}, options)).catch(() => undefined);
  const [damage] = overview?.verification?.errors ?? [];
  if (damage !== undefined)
    note(context.io, printableCell(`warning: the last verification of the backups failed: ${damage}`));
}

const callStackBackups = serviceCall('Backups', 'to back up one stack');

function ask(context: Context, id: string, stack: string | undefined): Promise<BackupRun> {
  if (stack === undefined) return callBackups(context, (api, options) => api.runBackup({ id }, options));
  return callStackBackups(context, (api, options) => api.runStackBackup({ id, stack }, options));
}

function waitForRun(context: Context, queued: BackupRun): Promise<BackupRun> {
  const { id, createdAtMs } = queued;
  note(context.io, `Waiting for backup ${shortId(id)}, which continues if you interrupt this command.`);
  return followOperation(context.io, queued, {
    kind: 'backup',
    id,
    poll: () => ask(context, id, queued.stack),
    stageOf: (run) => (isFinished(run) ? 'ended' : 'running'),
    // Detect a backup run that was removed. The leader then answers with another queued run, or queues a new run under the same ID.
    isReplaced: (run) => run.id !== id || run.createdAtMs !== createdAtMs,
    periodMs: pollPeriodMs,
  });
}

/** Reports the outcome of a run that has finished. */
function requireComplete({ io }: Context, run: BackupRun): void {
  const id = shortId(run.id) + stackSuffixOf(run);
  if (run.state === 'BACKUP_FAILED') throw new AppError('failedPrecondition', `backup ${id} failed: ${problemOf(run)}`);
  if (run.retentionError !== '') note(io, `warning: old backups were not removed: ${run.retentionError}`);
  if (run.state === 'BACKUP_PARTIAL')
    throw new AppError('failedPrecondition', `backup ${id} is partial: ${problemOf(run)}`);
  note(
    io,
    `Backup ${id} is complete: ${totalOf(run, 'bytes')} of data, ${totalOf(run, 'addedBytes')} added to the repository.`,
  );
}
