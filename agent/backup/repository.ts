/** How backup runs and their items are stored as restic snapshots. manager/backups/README.md describes the layout. */
import { hash } from 'node:crypto';
import { mkdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Cipher } from '../../proto/base/cipher.ts';
import { mapLimited } from '../../proto/base/map-limited.ts';
import {
  backupEntryName,
  isSaved,
  newestFirst,
  type BackupItem,
  type BackupRun,
} from '../../proto/model/backups/backups.ts';
import type { ReadAction } from '../../proto/model/backups/restore.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { IncompleteSnapshotError, MissingBlobError } from './restic-error.ts';
import type { Restic, ResticCall } from './restic.ts';
import { recordsName } from './sync-records.ts';

export interface SnapshotName {
  readonly clusterId: string;
  readonly runId: string;
  /** The name of the backup item that the snapshot holds. */
  readonly name: string;
}

export interface Snapshot {
  readonly id: string;
  readonly clusterId: string;
  readonly runId: string;
  readonly isManifest: boolean;
  readonly timeMs: number;
}

export type Saved = Pick<BackupItem, 'snapshotId' | 'bytes' | 'addedBytes'>;

const hostPrefix = 'tallship-';
const manifestTag = 'manifest';
const readersMax = 4;
/** Patterns that backups exclude: the staging directories of restores, and the previous data that restores keep. */
const leftovers = ['.tallship-restore-*-*', `*.before-restore-${'[0-9]'.repeat(8)}-${'[0-9]'.repeat(6)}`];

/** Saves a directory or a file. `flags` tell restic how to find changed files. */
export async function saveTree(
  restic: Restic,
  name: SnapshotName,
  path: string,
  flags: string[],
  records?: string,
): Promise<Saved> {
  // A private bind mount gives the item the same path on every node, wherever its data is.
  const cwd = join(restic.runDirectory, 'items', hash('sha256', name.name).slice(0, 16));
  const mountPoint = join(cwd, backupEntryName);
  const script = `mount --rbind -- "$0" ${backupEntryName} && exec "$@"`;
  const wrapper = ['unshare', '--mount', '--propagation', 'slave', 'sh', '-c', script, path];
  await rm(cwd, { recursive: true, force: true });
  await mkdir(cwd, { recursive: true });
  await ((await stat(path)).isDirectory() ? mkdir(mountPoint) : writeFile(mountPoint, ''));
  if (records !== undefined) await writeFile(join(cwd, recordsName), records);
  const entries = records === undefined ? [backupEntryName] : [backupEntryName, recordsName];
  const excludes = leftovers.flatMap((pattern) => ['--exclude', pattern]);
  const attempt = (how: string[]): Promise<Saved> =>
    save(restic, name, [...how, ...excludes, ...entries], { cwd, wrapper });
  return attempt(flags).catch((error: unknown) => {
    // Try again without a parent snapshot, because restic also reports this error if the repository has lost data of the parent.
    if (flags.includes('--force') || !(error instanceof IncompleteSnapshotError)) throw error;
    return attempt(['--force']);
  });
}

/**
 * Saves a stream as a snapshot. If `chunks` fails, restic is killed instead of seeing EOF, because before 0.17 it treats any end of its
 * input as success.
 */
export async function saveStream(
  restic: Restic,
  name: SnapshotName,
  chunks: AsyncIterable<Uint8Array> | Uint8Array[],
  flags: string[] = [],
): Promise<Saved> {
  const failed = new AbortController();
  const input = Readable.from(chunks, { objectMode: false }).on('error', (error) => failed.abort(error));
  const args = [...flags, '--force', '--stdin', '--stdin-filename', backupEntryName];
  try {
    return await save(restic, name, args, { input, signal: failed.signal });
  } finally {
    input.destroy();
  }
}

async function save(restic: Restic, name: SnapshotName, args: string[], call: ResticCall): Promise<Saved> {
  const tags = ['--tag', `run=${name.runId}`, '--tag', `item=${name.name.replaceAll(',', '%2C')}`];
  let tail = '';
  // Keep only the end of the output, which has the summary. Some restic versions print their progress despite `--quiet`.
  const write = async (data: Buffer): Promise<void> => void (tail = (tail + data.toString()).slice(-8192));
  const host = hostPrefix + name.clusterId;
  await restic.run(['backup', '--json', '--quiet', '--host', host, ...tags, ...args], { ...call, write });
  const line = /\{"message_type":"summary".*\}/.exec(tail)?.[0] ?? '{}';
  const summary = JSON.parse(line) as { snapshot_id?: string; total_bytes_processed: number; data_added: number };
  if (!summary.snapshot_id) throw new AppError('internal', 'restic did not report a snapshot');
  return { snapshotId: summary.snapshot_id, bytes: summary.total_bytes_processed, addedBytes: summary.data_added };
}

/** Saves a run's manifest, which makes the run restorable. Old restic versions report short snapshot IDs, which are expanded here. */
export async function saveManifest(restic: Restic, run: BackupRun): Promise<BackupRun> {
  const snapshots = (await listSnapshots(restic)).filter(({ runId }) => runId === run.id);
  const items = run.items.map((item) => {
    if (!isSaved(item)) return item;
    const snapshot = snapshots.find(({ id }) => id.startsWith(item.snapshotId));
    if (snapshot === undefined) throw new AppError('notFound', `the repository has lost the snapshot of ${item.name}`);
    return { ...item, snapshotId: snapshot.id };
  });
  const name = { clusterId: run.clusterId, runId: run.id, name: manifestTag };
  const sealed = new Cipher(restic.stateKey).encrypt(encode('BackupRun', { ...run, items }), manifestTag);
  // The unencrypted list of snapshots is for people who restore with restic alone. Tallship reads only the encrypted `sealed` field.
  const listed = Object.fromEntries(items.filter(isSaved).map((item) => [item.name, item.snapshotId]));
  const body = Buffer.from(JSON.stringify({ snapshots: listed, sealed: sealed.toString('base64') }, undefined, 2));
  const { snapshotId } = await saveStream(restic, name, [body], ['--tag', manifestTag]);
  const manifest = (await listSnapshots(restic)).find(({ id }) => id.startsWith(snapshotId));
  if (manifest === undefined) throw new AppError('notFound', 'the repository has lost the manifest of the run');
  return { ...run, items, manifestId: manifest.id };
}

/**
 * Lists the snapshots that any Tallship cluster has made, and ignores all others in the repository. restic skips a snapshot that it cannot
 * read and still succeeds; with `requireAll`, that is an error.
 */
export async function listSnapshots(restic: Restic, { requireAll = false } = {}): Promise<Snapshot[]> {
  const ids = requireAll ? (await restic.text(['list', 'snapshots', '--no-lock'])).match(/^[\da-f]{64}$/gm) : [];
  const text = await restic.text(['snapshots', '--json', '--no-lock']);
  const all = JSON.parse(text) as { id: string; hostname?: string; time: string; tags?: string[] }[] | null;
  const read = new Set(all?.map(({ id }) => id));
  const unread = ids?.find((id) => !read.has(id));
  if (unread !== undefined)
    throw new AppError('failedPrecondition', `restic cannot read snapshot ${unread}; see \`tsctl backup verify\``);
  return (all ?? []).flatMap(({ id, hostname = '', time, tags = [] }) => {
    const runId = tags.find((tag) => tag.startsWith('run='))?.slice('run='.length);
    if (runId === undefined || !hostname.startsWith(hostPrefix)) return [];
    const clusterId = hostname.slice(hostPrefix.length);
    return { id, clusterId, runId, isManifest: tags.includes(manifestTag), timeMs: Date.parse(time) };
  });
}

/**
 * Returns the runs whose manifests are among the snapshots; by default, those of every cluster. It takes no lock, and ignores forged
 * manifests. Without `onUnreadable`, a manifest that cannot be read is an error.
 */
export async function listRuns(
  restic: Restic,
  snapshots?: readonly Snapshot[],
  onUnreadable?: (manifest: Snapshot, error: unknown) => void,
): Promise<BackupRun[]> {
  const manifests = (snapshots ?? (await listSnapshots(restic))).filter(({ isManifest }) => isManifest);
  const runs = await mapLimited(manifests, readersMax, (manifest) =>
    readManifest(restic, manifest.id).catch((error: unknown) => {
      if (onUnreadable === undefined) throw error;
      onUnreadable(manifest, error);
      return undefined;
    }),
  );
  return runs.filter((run) => run !== undefined);
}

/** Like `listRuns`, but also returns the manifests whose content the repository has lost, instead of failing on them. */
export async function listSurvivingRuns(
  restic: Restic,
  snapshots: readonly Snapshot[],
): Promise<{ runs: BackupRun[]; lost: Snapshot[] }> {
  const lost: Snapshot[] = [];
  const runs = await listRuns(restic, snapshots, (manifest, error) => {
    if (!(error instanceof MissingBlobError)) throw error;
    lost.push(manifest);
  });
  return { runs, lost };
}

/** Answers a `runs` step. If a wanted manifest is lost, the error names all other backups, so that the user chooses one knowingly. */
export async function listRunsToRestore(
  restic: Restic,
  { prefix, knownIds, skipsLost }: Extract<ReadAction, { type: 'runs' }>,
): Promise<BackupRun[]> {
  const snapshots = await listSnapshots(restic);
  const isWanted = ({ runId }: Snapshot): boolean => runId.startsWith(prefix) && !knownIds.includes(runId);
  const { runs, lost } = await listSurvivingRuns(restic, snapshots.filter(isWanted));
  if (lost.length === 0 || skipsLost === true) return runs;
  const rest = await listRuns(
    restic,
    snapshots.filter((one) => !isWanted(one)),
    () => undefined,
  );
  const others = newestFirst([...runs, ...rest]).map(({ id }) => id.slice(0, 12));
  const names = lost.map(({ runId }) => runId.slice(0, 12));
  const advice = others.length === 0 ? '' : `; choose another with --backup (newest first: ${others.join(', ')})`;
  throw new AppError('failedPrecondition', `the list of contents of backup ${names.join(', ')} is lost${advice}`);
}

/**
 * Reads and decrypts a manifest. Returns undefined for a forged one: any node can add a snapshot, and a manifest names paths to write and
 * commands to run.
 */
async function readManifest(restic: Restic, manifestId: string): Promise<BackupRun | undefined> {
  const text = await restic.text(['dump', '--no-lock', manifestId, `/${backupEntryName}`]);
  const sealed = Buffer.from(/"sealed": "([^"]*)"/.exec(text)?.[1] ?? '', 'base64');
  const bytes = new Cipher(restic.stateKey).decrypt(sealed, manifestTag);
  return bytes && { ...decode('BackupRun', bytes), manifestId };
}
