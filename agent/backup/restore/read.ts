/** What a restore reads from the repository. Nothing here takes a lock in it, so read-only credentials are enough. */
import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteReader } from '../../../proto/base/streams/byte-reader.ts';
import { untilAborted } from '../../../proto/base/index.ts';
import { backupEntryName } from '../../../proto/model/backups/backups.ts';
import { objectsForRestore } from '../../../proto/model/backups/saved-objects.ts';
import { decryptBackup } from '../../../proto/rpc/backups/encrypted-backup.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { encode } from '../../../proto/rpc/index.ts';
import { readSnapshot } from '../../../proto/rpc/objects/snapshot.ts';
import type { Content } from '../../content/index.ts';
import { runStreaming } from '../../host/index.ts';
import type { Runtime } from '../../runtime/index.ts';
import { ignoreHostLabel } from '../../volume/index.ts';
import type { Restic } from '../restic.ts';

export type LoadRuntime = Pick<Runtime, 'list' | 'createExec' | 'startExec' | 'waitExec' | 'killExec'>;

const outputCharactersMax = 500;
const logTail = { linesMax: 10, lineCharactersMax: 200 };
/**
 * A shell script that turns the zeros in each file into holes, if the file system supports holes. Doing so changes the file's timestamps
 * and drops its capabilities, so the script saves the attributes in the temporary file `$0` and restores them.
 */
const digHoles = `copy='cp --attributes-only --preserve=mode,timestamps,xattr'
for file; do $copy "$file" "$0"; fallocate --dig-holes "$file" || true; $copy "$0" "$file"; rm "$0"; done`;

/**
 * Returns the least space that `extract` needs. The holes of sparse files take none, except that restic before 0.15 first writes them as
 * zeros.
 */
export async function spaceToExtract(restic: Restic, snapshotId: string, apparentBytes: number): Promise<number> {
  if (!(await restic.hasFlag('restore', '--sparse'))) return apparentBytes;
  const stats = await restic.text(['stats', '--no-lock', '--json', '--mode', 'raw-data', snapshotId]);
  return Math.min(apparentBytes, Number(/"total_size": *(\d+)/.exec(stats)?.[1] ?? 0));
}

/** Writes the snapshot's entry into `directory`, and reads it back against its checksums. `parts` are paths below the entry. */
export async function extract(
  restic: Restic,
  snapshotId: string,
  directory: string,
  { signal, parts = [] }: { readonly signal: AbortSignal; readonly parts?: readonly string[] },
): Promise<string> {
  const includes = parts.flatMap((part) => ['--include', `/${backupEntryName}/${part}`]);
  const sparse = (await restic.hasFlag('restore', '--sparse')) ? ['--sparse'] : [];
  const label = (await restic.hasFlag('restore', ignoreHostLabel.restic[0])) ? ignoreHostLabel.restic : [];
  const options = ['--no-lock', '--verify', ...sparse, ...label];
  await restic.run(['restore', ...options, '--target', directory, ...includes, snapshotId], { signal });
  const entry = join(directory, backupEntryName);
  if (sparse.length > 0) return entry;
  const largeFiles = [directory, '-type', 'f', '-size', '+512k'];
  const dig = ['-exec', 'sh', '-ec', digHoles, `${entry}.attributes`, '{}', '+'];
  const { code, stderr } = await runStreaming('find', [...largeFiles, ...dig], { signal });
  if (code !== 0) throw new AppError('failedPrecondition', `cannot restore the holes of sparse files: ${stderr}`);
  return entry;
}

/** Passes a dump to `write`, chunk by chunk. It resolves only if the dump is complete. */
type DumpSource = (write: (data: Buffer) => Promise<void>) => Promise<void>;

export function savedDump(restic: Restic, snapshotId: string): DumpSource {
  return (write) => restic.run(['dump', '--no-lock', snapshotId, `/${backupEntryName}`], { write });
}

export async function readState(restic: Restic, snapshotId: string): Promise<string> {
  const chunks: Buffer[] = [];
  await savedDump(restic, snapshotId)(async (data) => void chunks.push(data));
  const opened = decryptBackup(ReadableStream.from(chunks), [Buffer.from(restic.stateKey)]);
  const records = await Array.fromAsync(readSnapshot(opened));
  const objects = objectsForRestore(records.flatMap((record) => record.objects));
  return encode('SnapshotRecord', { objects }).toString('base64');
}

/** Adds images and project files to the node's content store, which checks every digest. */
export async function readContent(
  restic: Restic,
  { snapshotId, digests }: { readonly snapshotId: string; readonly digests: readonly string[] },
  { store, scratch, signal }: { store: Content['store']; scratch: string; signal: AbortSignal },
): Promise<void> {
  const pathOf = (kind: string, digest: string): string => `${kind}/${digest.slice('sha256:'.length)}`;
  const wanted = digests.filter((digest) => !store.has(digest));
  if (wanted.length === 0) return;
  const root = await extract(restic, snapshotId, scratch, { signal });
  for (const digest of wanted) {
    await using ingest = store.ingest(await readFile(join(root, pathOf('manifests', digest))));
    if (ingest.digest !== digest) throw new AppError('invalid', `the backup of content ${digest} is damaged`);
    for (const blob of ingest.missing()) {
      await using source = createReadStream(join(root, pathOf('blobs', blob.digest)));
      await store.receive([blob], new ByteReader(source));
    }
    await ingest.commit();
  }
}

/** Pipes a dump into a command in a task's container. Throws unless both the dump's source and the command succeed. */
export async function loadDump(
  source: DumpSource,
  step: { readonly taskId: string; readonly command: readonly string[] },
  { runtime, signal }: { readonly runtime: LoadRuntime; readonly signal: AbortSignal },
): Promise<void> {
  const container = runtime.list().find(({ config, status }) => config.taskId === step.taskId && status === 'running');
  if (container === undefined) throw new AppError('failedPrecondition', 'the container for the dump has stopped');
  const attached = { openStdin: true, attachStdin: true, attachStdout: true, attachStderr: true };
  const exec = runtime.createExec(container.id, { command: step.command, isKillable: true, ...attached });
  const streams = await runtime.startExec(exec.id);
  const { stdin } = streams;
  let tail = '';
  const collect = async (): Promise<number> => {
    for await (const { data } of streams.output) tail = (tail + data.toString()).slice(-outputCharactersMax);
    return runtime.waitExec(exec.id);
  };
  const exited = collect();
  // Stop writing the dump once the command has exited or closed its input. The command's exit code then explains the failure.
  let isCutOff = false;
  const ended = Promise.race([exited, once(stdin, 'error')]).then(() => void (isCutOff = true));
  stdin.on('error', () => undefined);
  const write = async (data: Buffer): Promise<void> => {
    if (isCutOff) throw new AppError('failedPrecondition', 'the restore command did not read the whole dump');
    await Promise.race([ended, new Promise((resolve) => stdin.write(data, resolve))]);
  };
  try {
    const failure = await source(write).then(
      () => void stdin.end(),
      (error: unknown) => (isCutOff ? error : Promise.reject(error)),
    );
    const code = await untilAborted(exited, signal);
    const output = tail.replaceAll(/\p{Cc}+/gu, ' ').trim();
    if (code !== 0) throw new AppError('failedPrecondition', `the restore command exited with ${code}: ${output}`);
    if (failure !== undefined) throw failure;
  } catch (error) {
    // Kill the command, because it would take the end of its input for the end of the dump, and go on writing to the database.
    runtime.killExec(exec.id);
    throw error;
  } finally {
    streams.close();
  }
}

/** The last lines that a task's container has logged, as one line. It is empty if the task has no container. */
export async function lastLogLines(runtime: Pick<Runtime, 'list' | 'logs'>, taskId: string): Promise<string> {
  const container = runtime.list().find(({ config }) => config.taskId === taskId);
  if (container === undefined) return '';
  let text = '';
  for await (const { data } of runtime.logs(container.id, { tail: logTail.linesMax })) text += data.toString();
  return text
    .split('\n')
    .map((line) =>
      line
        .slice(0, logTail.lineCharactersMax)
        .replaceAll(/[\p{Cc} ]+/gu, ' ')
        .trim(),
    )
    .filter((line) => line !== '')
    .join(' | ');
}
