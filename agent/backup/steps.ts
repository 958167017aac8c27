/** Runs the backup steps that the leader sends to this node. */
import { join } from 'node:path';
import type {
  BackupReply,
  BackupStep,
  RepositoryAccess,
  RepositoryAction,
} from '../../proto/model/backups/backup-steps.ts';
import { describeTarget } from '../../proto/model/backups/backups.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { ByteStreams } from '../host/index.ts';
import { setAsideAltered } from './altered-packs.ts';
import { serveDirectory } from './directory-server.ts';
import { forget, repairIndex, verify } from './maintenance.ts';
import { probeDirectory } from './probe.ts';
import { listSurvivingRuns, listSnapshots, saveManifest } from './repository.ts';
import { withRestic, type Restic } from './restic.ts';
import { saveItems, type SaveParts } from './save.ts';

export interface BackupParts extends SaveParts {
  readonly runDirectory: string;
}

type RepositoryStep = RepositoryAction & RepositoryAccess;

export async function runBackupStep(parts: BackupParts, step: BackupStep, streams: ByteStreams): Promise<BackupReply> {
  if (step.action === 'probe') return probeDirectory(step, parts.volumes.driver, parts.stateDirectory);
  if (step.action === 'serve') return serveDirectory(step.path, streams).then(() => ({}));
  const options = {
    repository: step.repository,
    runDirectory: join(parts.runDirectory, 'backup'),
    cacheDirectory: join(parts.stateDirectory, 'backup', 'cache'),
    link: step.isLinked ? streams : undefined,
    signal: streams.signal,
  };
  return withRestic(options, (restic) => inRepository(parts, restic, step, streams.signal));
}

async function inRepository(
  parts: BackupParts,
  restic: Restic,
  step: RepositoryStep,
  signal: AbortSignal,
): Promise<BackupReply> {
  if (step.action === 'init') {
    const reply = await init(restic, step.mayCreate);
    const { s3 } = step.repository.target;
    if (s3 === undefined || step.checksProtection !== true || reply.repositoryId === undefined) return reply;
    const { inspectBucket } = await import('./s3/inspect.ts');
    return { ...reply, ...(await inspectBucket(s3, { isCreated: reply.found === 'created', signal })) };
  }
  // Check that the repository is the configured one. The later steps of a run skip the check, because its `prepare` step has made it.
  if (!['repair', 'save', 'commit'].includes(step.action)) await requireRepository(restic, step);
  // Removes stale locks after a failure. A killed restic leaves its lock behind, and only this host can tell that the lock is stale.
  const unlock = (): Promise<void> => restic.run(['unlock']).catch(() => undefined);
  const repositoryPath = step.isLinked ? '' : (step.repository.target.directory?.path ?? '');
  switch (step.action) {
    case 'check':
      await restic.run(['unlock']);
      // Test the rights to write and delete. `key list` changes nothing, but it creates and removes a lock file.
      await restic.run(['key', 'list']);
      return {};
    case 'prepare':
      // `restic unlock` removes only locks whose process on this host has ended, or that have not been refreshed for 30 minutes.
      await restic.run(['unlock']);
      return { digests: step.digests.filter((digest) => parts.content.store.has(digest)) };
    case 'repair': {
      const { stateDirectory } = parts;
      const wasAltered = await setAsideAltered(restic, step.alteredPackIds, { repositoryPath, stateDirectory });
      return { wasDamaged: (await repairIndex(restic)) || wasAltered };
    }
    case 'save': {
      const items = await saveItems(parts, { ...step, restic, repositoryPath, signal }, step.requests);
      if (items.some(({ error }) => error !== '')) await unlock();
      return { items };
    }
    case 'commit':
      return { runs: [await saveManifest(restic, step.run)] };
    case 'list': {
      const manifests = (await listSnapshots(restic)).filter(({ isManifest }) => isManifest);
      const unread = manifests.filter(
        (one) => one.clusterId === step.clusterId && !step.knownManifestIds.includes(one.id),
      );
      const { runs, lost } = await listSurvivingRuns(restic, unread);
      // Leave out the lost manifests, which the leader would count as backups of other clusters. A verification reports them.
      return { manifestIds: manifests.filter((one) => !lost.includes(one)).map(({ id }) => id), runs };
    }
    case 'forget':
      await forget(restic, step, parts.clock.now()).catch(async (error: unknown) => {
        await unlock();
        throw error;
      });
      return {};
    case 'verify':
      return verify(restic, step.readPercent, step.alteredPackIds);
  }
}

async function init(restic: Restic, mayCreate: boolean): Promise<BackupReply> {
  try {
    return { found: 'opened', repositoryId: await restic.repositoryId() };
  } catch (error) {
    const { code } = toAppError(error);
    if (code === 'forbidden') return { found: 'foreign' };
    if (code !== 'notFound') throw error;
  }
  if (!mayCreate) return { found: 'missing' };
  await restic.init();
  return { found: 'created', repositoryId: await restic.repositoryId() };
}

async function requireRepository(
  restic: Restic,
  { repository: { target }, repositoryId, isLinked }: RepositoryAccess,
): Promise<void> {
  const id = await restic.repositoryId().catch((error: unknown) => {
    if (target.directory === undefined || toAppError(error).code !== 'notFound') throw error;
    const place = isLinked ? ' on the node that serves it' : '';
    throw new AppError('notFound', `${toAppError(error).message}${place}; check that its disk is mounted`);
  });
  if (id !== repositoryId)
    throw new AppError(
      'failedPrecondition',
      `${describeTarget(target)} holds another repository than the configured one`,
    );
}
