/** Saves those items of a backup run that are on this node. */
import { link, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CaptureRequest } from '../../proto/model/backups/backup-steps.ts';
import type { BackupItem, BackupSource } from '../../proto/model/backups/backups.ts';
import { blobsOf, isWithin } from '../../proto/model/images/content.ts';
import { describeSource, isBindSource, sourceOnNode } from '../../proto/model/index.ts';
import { encryptBackup } from '../../proto/rpc/backups/encrypted-backup.ts';
import { AppError, toAppError } from '../../proto/rpc/error.ts';
import type { Content } from '../content/index.ts';
import { aliasesOf, capture, groupByWriters, type CaptureParts } from './capture.ts';
import { dumpOf, type DumpRuntime } from './dump.ts';
import { listSnapshots, saveStream, saveTree, type SnapshotName } from './repository.ts';
import type { Restic } from './restic.ts';
import { withStaging } from './staging.ts';
import { exportRecords, type RecordFiles } from './sync-records.ts';

export interface SaveParts extends CaptureParts {
  readonly runtime: CaptureParts['runtime'] & DumpRuntime;
  readonly node: { readonly nodeId: string; readonly hostname: string };
  readonly content: {
    readonly store: Pick<Content['store'], 'has' | 'manifest' | 'blobPath' | 'read'>;
    readonly files: RecordFiles;
  };
  /** Streams a snapshot of the cluster's state from this host's manager. */
  readonly state: () => AsyncIterable<Uint8Array>;
}

export interface SaveJob {
  readonly restic: Restic;
  readonly clusterId: string;
  readonly runId: string;
  /** The repository's directory if it is on this host, and an empty string otherwise. */
  readonly repositoryPath: string;
  readonly signal: AbortSignal;
}

/** Saves each requested item. An item that fails is returned with its error, and does not stop the other items. */
export async function saveItems(
  parts: SaveParts,
  job: SaveJob,
  requests: readonly CaptureRequest[],
): Promise<BackupItem[]> {
  const items: BackupItem[] = [];
  const attempt = async (group: readonly CaptureRequest[], work: () => Promise<BackupItem[]>): Promise<void> => {
    try {
      items.push(...(await work()));
    } catch (error) {
      job.signal.throwIfAborted();
      items.push(...group.map(({ item }) => ({ ...item, error: toAppError(error).message })));
    }
  };
  const data: CaptureRequest[] = [];
  for (const given of requests) {
    await attempt([given], async () => {
      if (isDeleted(parts, given)) return [{ ...given.item, skipped: 'it was deleted during the backup' }];
      const sources = given.item.sources.map((source) => inspectSource(parts, job, source));
      const request = { ...given, item: { ...given.item, sources, capturedAtMs: parts.clock.now() } };
      if (request.item.kind !== 'BACKUP_DATA') return [await saveOther(parts, job, request)];
      data.push(request);
      return [];
    });
  }
  const parents = data.some(({ parentId }) => parentId) ? (await listSnapshots(job.restic)).map(({ id }) => id) : [];
  const usage = (request: CaptureRequest) => ({
    source: localSourceOf(parts, request),
    services: request.item.services,
  });
  for (const group of groupByWriters(parts, data, usage))
    await attempt(group, () => saveData(parts, job, group, parents));
  return items;
}

function inspectSource({ volumes, node }: SaveParts, job: SaveJob, copy: BackupSource): BackupSource {
  const source = sourceOnNode(copy.source, node);
  const aliases = aliasesOf(volumes, source);
  if (aliases.some((path) => isWithin(job.repositoryPath, path)))
    throw new AppError('failedPrecondition', `${describeSource(source)} contains the backup repository; exclude it`);
  if (!isBindSource(source)) {
    const { labels, options, createdAt, anonymous } = volumes.inspect(source);
    return { ...copy, labels, options, createdAt, isAnonymous: anonymous };
  }
  const content = volumes.driver.contentOf(volumes.data.locate(source));
  if (content === 'missing') throw new AppError('notFound', `${describeSource(source)} does not exist`);
  return { ...copy, isFile: content === 'file' };
}

function localSourceOf({ node }: SaveParts, { item }: CaptureRequest): string {
  return sourceOnNode(item.sources[0]?.source ?? '', node);
}

/**
 * Whether the volume was deleted after the leader planned the backup from this node's inventory. It is false for a volume that a service
 * needs, whose absence is an error.
 */
function isDeleted(parts: SaveParts, request: CaptureRequest): boolean {
  const [{ kind, services }, source] = [request.item, localSourceOf(parts, request)];
  return (
    kind === 'BACKUP_DATA' && services.length === 0 && !isBindSource(source) && parts.volumes.find(source) === undefined
  );
}

function nameOf({ clusterId, runId }: SaveJob, { name }: BackupItem): SnapshotName {
  return { clusterId, runId, name };
}

function saveData(
  parts: SaveParts,
  job: SaveJob,
  group: readonly CaptureRequest[],
  snapshotIds: readonly string[],
): Promise<BackupItem[]> {
  const sources = group.map((request) => localSourceOf(parts, request));
  const freezeTimeoutMs = Math.max(...group.map((request) => request.freezeTimeoutMs));
  const advice = 'set the label tallship.copies or tallship.backup.freeze-timeout, or back up only a dump';
  const options = { sources, freezeTimeoutMs, advice, mayRepeat: true, signal: job.signal };
  return capture(parts, options, async ({ paths, ...how }) => {
    const items: BackupItem[] = [];
    for (const [at, { item, parentId = '', projectPaths = [] }] of group.entries()) {
      // Let restic skip files by their timestamps only if this backup and its parent snapshot both read the original files and verified
      // that none changed meanwhile. Otherwise `--force` makes restic reread every file.
      const flags = how.method === 'unchanged' && snapshotIds.includes(parentId) ? ['--parent', parentId] : ['--force'];
      const records =
        projectPaths.length === 0
          ? undefined
          : await exportRecords(parts.content.files, sources[at] ?? '', projectPaths);
      items.push({
        ...item,
        ...how,
        ...(await saveTree(job.restic, nameOf(job, item), paths[at] ?? '', flags, records)),
      });
    }
    return items;
  });
}

async function saveOther(parts: SaveParts, job: SaveJob, { item, dump }: CaptureRequest): Promise<BackupItem> {
  const name = nameOf(job, item);
  if (item.kind === 'BACKUP_STATE') {
    const sealed = encryptBackup(parts.state(), Buffer.from(job.restic.stateKey), 'generated');
    return { ...item, ...(await saveStream(job.restic, name, sealed)) };
  }
  if (dump !== undefined) {
    const ended = new AbortController();
    const output = dumpOf(parts, dump, AbortSignal.any([job.signal, ended.signal]));
    return { ...item, method: 'dump', ...(await saveStream(job.restic, name, output).finally(() => ended.abort())) };
  }
  return withStaging(parts.stateDirectory, parts.volumes.driver, async (staging) => {
    await linkContent(parts.content.store, item.digests, staging);
    // Pass `--ignore-inode`, because hard links change a blob's ctime and would make restic reread it. A blob is named by its digest, so
    // its content never changes.
    return { ...item, ...(await saveTree(job.restic, name, staging, ['--ignore-inode'])) };
  });
}

/**
 * Puts the manifests and hard links to their blobs in `to`. The links keep the blobs even if the node deletes the content during the
 * upload.
 */
async function linkContent(
  store: SaveParts['content']['store'],
  digests: readonly string[],
  to: string,
): Promise<void> {
  const fileOf = (digest: string): string => digest.slice('sha256:'.length);
  for (const name of ['blobs', 'manifests']) await mkdir(join(to, name));
  const blobs = new Set(digests.flatMap((digest) => blobsOf(store.manifest(digest)).map((blob) => blob.digest)));
  for (const blob of blobs) await link(store.blobPath(blob), join(to, 'blobs', fileOf(blob)));
  for (const digest of digests) await writeFile(join(to, 'manifests', fileOf(digest)), store.read(digest, [digest]));
}
