/** Configures the cluster's backup repository. */
import assert from 'node:assert/strict';
import type { ConfigureBackupsRequest } from '../../proto/gen/tallship/v1/ConfigureBackupsRequest.ts';
import type { ConfigureBackupsResponse } from '../../proto/gen/tallship/v1/ConfigureBackupsResponse.ts';
import {
  backupConfigId,
  describeTarget,
  describeUnlisted,
  type BackupConfig,
  type BackupTarget,
} from '../../proto/model/backups/backups.ts';
import type { BackupReply } from '../../proto/model/backups/backup-steps.ts';
import type { Repository } from '../../proto/model/backups/backups.ts';
import { newRecoveryKey } from '../../proto/rpc/backups/backup-keys.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import { currentNodes } from '../volumes/inventory/node-inventory.ts';
import { locateDirectory } from './directory.ts';
import { historyAdvice, withHistoryAdvice } from './history-advice.ts';
import { untested } from './protection.ts';
import { readyNodes, RepositoryClient, type BackupPorts } from './repository.ts';
import { defaultRetention } from './retention.ts';
import { applySettings, defaultSchedule } from './settings.ts';

/** Sets the backup target, and creates the repository if needed. The settings change only if every ready node can use the repository. */
export async function configureTarget(
  ports: BackupPorts,
  request: ConfigureBackupsRequest & { readonly target: BackupTarget },
  actor: string,
  signal: AbortSignal,
): Promise<ConfigureBackupsResponse> {
  const { store } = ports;
  const located = request.target.directory && (await locateDirectory(ports, request.target.directory, signal));
  const target = located === undefined ? request.target : { directory: located.directory };
  const before = await storedConfig(ports);
  const repository = { target, recoveryKey: request.recoveryKey ?? before.recoveryKey };
  const opened = await open(ports, repository, before, request.recoveryKey !== undefined, signal);
  const { repositoryId, deletedAtMs } = opened;
  const tested = target.s3 && { protection: opened.protection ?? untested };
  const client = new RepositoryClient(ports, repository, repositoryId, signal);
  const ready = readyNodes(store.view());
  const errors: string[] = [];
  for (const { id } of ready)
    await client.on(id, { action: 'check' }).catch((error: unknown) => errors.push(toAppError(error).message));
  if (errors.length > 0)
    throw new AppError('failedPrecondition', `not every node can use the repository: ${errors.toSorted().join('; ')}`);
  const listing = await client.list();
  signal.throwIfAborted();
  await store.update((tx) => {
    const {
      verification,
      lastRehearsal,
      fault: _f,
      protection: _p,
      ...config
    } = tx.get('BACKUP_CONFIG', backupConfigId) ?? before;
    const kept = repositoryId === before.repositoryId && {
      ...(verification && { verification }),
      ...(lastRehearsal && { lastRehearsal }),
    };
    tx.put('BACKUP_CONFIG', { ...config, ...kept, ...repository, ...tested, repositoryId });
    applySettings(tx, { ...request, isPaused: request.isPaused ?? false });
  }, actor);
  await client.sync(listing);
  const warnings = currentNodes(store.view())
    .filter(({ id }) => !ready.some((node) => node.id === id))
    .map(({ description }) => `node ${description.hostname} is not ready, so its access was not checked`);
  if (before.target !== undefined && repositoryId !== before.repositoryId)
    warnings.push(`the backups at ${describeTarget(before.target)} are no longer listed; keep their recovery key`);
  if (deletedAtMs !== undefined)
    warnings.push(
      `a repository here was deleted at ${new Date(deletedAtMs).toISOString()}, and the new one is empty; \`tsctl backup restore\` reads the old one with --as-of and an earlier time`,
    );
  if (listing.unlistedRuns > 0) warnings.push(describeUnlisted(listing.unlistedRuns));
  return {
    recoveryKey: before.target === undefined && request.recoveryKey === undefined ? repository.recoveryKey : '',
    isCreated: opened.found === 'created',
    ...tested,
    checked: ready.map(({ description }) => description.hostname),
    warnings: [...(located?.warnings ?? []), ...warnings],
  };
}

/**
 * Returns the backup settings, after creating them with a new recovery key if there are none. The key is stored before a repository is
 * created with it, so that a failure in between cannot leave a repository that nobody can open.
 */
async function storedConfig({ store }: BackupPorts): Promise<BackupConfig> {
  const recoveryKey = newRecoveryKey();
  const blank = { id: backupConfigId, recoveryKey, schedule: defaultSchedule, retention: defaultRetention };
  await store.update((tx) => tx.get('BACKUP_CONFIG', backupConfigId) ?? tx.create('BACKUP_CONFIG', blank));
  return store.view().get('BACKUP_CONFIG', backupConfigId) ?? assert.fail('the backup settings were not stored');
}

async function open(
  ports: BackupPorts,
  repository: Repository,
  before: BackupConfig,
  hasOwnKey: boolean,
  signal: AbortSignal,
): Promise<BackupReply & { readonly repositoryId: string }> {
  const place = describeTarget(repository.target);
  // Do not recreate the repository that is already in use. If it is missing, its disk is more likely unmounted than lost.
  const mayCreate = before.target === undefined || before.paused !== '' || describeTarget(before.target) !== place;
  const client = new RepositoryClient(ports, repository, '', signal);
  const isBucket = repository.target.s3 !== undefined;
  const opening = client.onAny({ action: 'init', mayCreate, ...(isBucket && { checksProtection: true }) });
  const isExpected = hasOwnKey || !mayCreate;
  const reply = await (isExpected ? withHistoryAdvice(opening, repository) : opening);
  const { found, repositoryId } = reply;
  if (repositoryId !== undefined) return { ...reply, repositoryId };
  const remedy = isBucket ? 'use another location' : 'mount its disk';
  const reason =
    found === 'missing'
      ? `the configured repository is not at ${place}; ${remedy} or, to start a new one, run \`tsctl backup configure --off\` first`
      : hasOwnKey
        ? `the recovery key does not open the repository at ${place}`
        : `${place} holds a repository with another key; give that with --key-file, or use another location`;
  throw new AppError('failedPrecondition', reason + (isExpected ? historyAdvice(repository) : ''));
}
