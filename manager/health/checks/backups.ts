import {
  backupConfigId,
  backupProblem,
  isFinished,
  type BackupConfig,
  type BackupRun,
} from '../../../proto/model/backups/backups.ts';
import { nameOf, tsctl, unknown, type Check, type Description } from '../check.ts';
import { lostRepositoryHost } from './data-advice.ts';

/** How often the backups are checked again, because a backup can become late without any change in the store. */
const recheckMs = 60_000;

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
    return kind === 'BACKUP_CONFIG' || kind === 'BACKUP_RUN' ? [backupConfigId] : [];
  },
  judge(view, id, { nowMs }) {
    const config = view.get('BACKUP_CONFIG', id);
    if (config?.target === undefined || config.paused !== '') return { state: 'removed', cause: 'backups are off' };
    const runs = view.list('BACKUP_RUN');
    const cause = backupProblem(config, runs, nowMs);
    const expiresAtMs = nowMs + recheckMs;
    if (cause === undefined)
      return { ...(runs.every(isFinished) ? { state: 'ok', cause: 'backups work again' } : unknown), expiresAtMs };
    const causedBy = [`backup-unreachable/${id}`];
    const host = lostRepositoryHost(view);
    const advice =
      host === undefined
        ? adviceOf(config, runs, nowMs)
        : {
            command: tsctl('backup', 'ls'),
            wait: `no backup works until ${nameOf(host)}, which has the backup directory, is back`,
          };
    const title = 'backups are late or failing';
    const description = { object: id, title, cause, ...advice, causedBy };
    return { state: 'failing', description, expiresAtMs };
  },
};
