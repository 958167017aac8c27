import {
  backupConfigId,
  backupProblem,
  isFinished,
  isWhole,
  newestFirst,
  type BackupConfig,
  type BackupRun,
} from '../../../proto/model/backups/backups.ts';
import type { Node } from '../../../proto/model/index.ts';
import type { View } from '../../store/index.ts';
import { nameOf, tsctl, unknown, type Check, type Description } from '../check.ts';
import { deletedDataAdvice, isDeleted, lostRepositoryHost } from './data-advice.ts';
import { fullDirectoryAdvice } from './full-directory.ts';

/** How often the backups are checked again, because a backup can become late without any change in the store. */
const recheckMs = 60_000;

/** Data that the last backup could not save, and that is still missing. Another backup would fail too, and could displace an older one. */
function unsavedLossOf(view: View, runs: readonly BackupRun[]): { node: Node; source: string } | undefined {
  const last = newestFirst(runs.filter(isWhole)).find(isFinished);
  for (const { nodeId, error, sources } of last?.state === 'BACKUP_PARTIAL' || last?.state === 'BACKUP_FAILED'
    ? last.items
    : []) {
    const node = view.get('NODE', nodeId);
    if (node === undefined || error === '') continue;
    const lost = sources.find(({ source }) => isDeleted(view, node, source));
    if (lost !== undefined) return { node, source: lost.source };
  }
  return undefined;
}

/** Only another backup ends the problem of a failed one, and only another verification ends that of a failed verification. */
function adviceOf(
  config: BackupConfig,
  runs: readonly BackupRun[],
  nowMs: number,
): Pick<Description, 'command' | 'wait'> {
  const { verification, ...unverified } = config;
  if (backupProblem(unverified, runs, nowMs) === undefined)
    return { command: tsctl('backup', 'verify', '--read-data', `${verification?.readPercent ?? 100}%`) };
  return runs.every(isFinished)
    ? { command: tsctl('backup', 'run') }
    : { command: tsctl('backup', 'ls'), wait: 'another backup is running' };
}

export const backupFailed: Check = {
  kind: 'backup-failed',
  // Wait a minute before notifying, because after an outage the new leader needs a moment to start the overdue backup.
  delayMs: (_, state) => (state === 'ok' ? 0 : 60_000),
  subjects: () => [backupConfigId],
  affected: ({ kind, object, previous }) => {
    if (kind === 'NODE') return object.status.state === previous?.status.state ? [] : [backupConfigId];
    // The advice to restore must end with the restore, because a second one would discard the writes since the first.
    return ['BACKUP_CONFIG', 'BACKUP_RUN', 'RESTORE', 'NODE_STORAGE'].includes(kind) ? [backupConfigId] : [];
  },
  judge(view, id, { nowMs }) {
    const config = view.get('BACKUP_CONFIG', id);
    if (config?.target === undefined || config.paused !== '') return { state: 'removed', cause: 'backups are off' };
    const runs = view.list('BACKUP_RUN');
    const cause = backupProblem(config, runs, nowMs);
    const expiresAtMs = nowMs + recheckMs;
    if (cause === undefined)
      return { ...(runs.every(isFinished) ? { state: 'ok', cause: 'backups work again' } : unknown), expiresAtMs };
    const loss = unsavedLossOf(view, runs);
    const causedBy = [`backup-unreachable/${id}`, ...(loss === undefined ? [] : [`data-missing/${loss.source}`])];
    const host = lostRepositoryHost(view);
    const advice =
      host === undefined
        ? ((loss && deletedDataAdvice(view, loss.node, loss.source)) ??
          fullDirectoryAdvice(view, config, cause) ??
          adviceOf(config, runs, nowMs))
        : {
            command: tsctl('backup', 'ls'),
            wait: `no backup works until ${nameOf(host)}, which has the backup directory, is back`,
          };
    const title = 'backups are late or failing';
    const description = { object: id, title, cause, ...advice, causedBy };
    return { state: 'failing', description, expiresAtMs };
  },
};
