import { createReadStream, createWriteStream, existsSync, statfsSync, statSync } from 'node:fs';
import { open as openFile, realpath, rename, rm, type FileHandle } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { dirname, resolve } from 'node:path';
import { Duplex, Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createGzip } from 'node:zlib';
import { Command } from 'commander';
import { lackOfSpace } from '../../../proto/base/free-space.ts';
import { command } from '../../../proto/base/text/command-line.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { freezeTimeoutMsMax } from '../../../proto/model/backups/backup-labels.ts';
import { normalizeSource, sourceOnNode } from '../../../proto/model/index.ts';
import { decryptBackup, encryptBackup } from '../../../proto/rpc/backups/encrypted-backup.ts';
import { AppError, toAppError } from '../../../proto/rpc/error.ts';
import type { EngineRequest } from '../../client/engine.ts';
import type { Context } from '../../context.ts';
import { isTerminal, note, print } from '../../base/io.ts';
import { requireVolumeData } from '../../legacy/agents.ts';
import { take } from '../shared/flags.ts';
import { parseDuration } from '../../values/quantity.ts';
import { backupSecret, refuseOverwritingKey, withKeyFlags, type KeyFlags } from '../shared/backup-key.ts';
import { findNode } from '../shared/nodes.ts';
import { listVolumeCopies } from './cluster.ts';
import { onlyLeftoverNamed } from './leftovers.ts';
import { refuseProjectPath, resolveProjectPath } from './project-path.ts';

interface BackupFlags extends KeyFlags {
  readonly output?: string;
  readonly force?: boolean;
  readonly freezeTimeout?: string;
  readonly leftover?: boolean;
  readonly keepExisting?: boolean;
}

export function backupCommand(context: Context): Command {
  const { io } = context;
  return withKeyFlags(new Command('backup'), 'encrypt')
    .description("Write a volume's content, as of one instant, as a tar archive")
    .argument('<volume>', 'volume name, absolute path of a bind source, or project path such as ./data')
    .option('-o, --output <file>', 'write to a file instead of standard output; *.gz and *.tgz are compressed')
    .option('-f, --force', 'replace the output file even if the volume is empty, and accept a copy that was moved away')
    .option('--keep-existing', 'if the output file exists, keep it and write to a numbered name')
    .option('--leftover', 'read the copy that `tsctl volume ls --leftover` lists, instead of the one that services use')
    .option(
      '--freeze-timeout <duration>',
      'how long containers that write to it may be frozen, at most 10m (default: 10s)',
    )
    .action(async (name: string, { output: asked = '-', force = false, freezeTimeout, ...flags }: BackupFlags) => {
      if (flags.keepExisting && asked === '-') throw new AppError('invalid', '--keep-existing needs --output');
      const output = flags.keepExisting ? unusedName(io.cwd, asked) : asked;
      const freezetimeoutms = freezeTimeout === undefined ? undefined : parseFreezeTimeout(freezeTimeout);
      if (output === '-' && isTerminal(io.stdout)) {
        throw new AppError('invalid', 'refusing to write an archive to a terminal; use -o or redirect the output');
      }
      if (output !== '-') refuseOverwritingKey(io, flags, output);
      const source = await resolveProjectPath(context, name);
      const secret = await backupSecret(io, flags, 'encrypt');
      const { node, path, copy } = await locate(context, source, flags.leftover);
      if (copy?.status === 'missing' && context.node === undefined) {
        const advice = 'mount its disk, or restore it from a backup';
        throw new AppError('failedPrecondition', `${source} is missing on ${copy.hostname}; ${advice}`);
      }
      const archive = await request(context, node, 'backup', { query: { source: path, freezetimeoutms } });
      try {
        // Detect a stale copy from the node's `tallship-moved-away` header as well as from the managers' record. The header also works on a
        // worker, and in a cluster that was restored from an older snapshot.
        if (copy?.status === 'stale' || archive.headers['tallship-moved-away'] === 'true') {
          const stale = `this copy of ${source} is stale`;
          if (context.node === undefined && !force && !flags.leftover)
            throw new AppError(
              'failedPrecondition',
              `${stale}: it was moved to another node; select a node with --node, or use --force`,
            );
          note(io, `warning: ${stale}`);
        }
        if (output !== '-') requireSafeOutput(archive, resolve(io.cwd, output), force);
      } catch (error) {
        archive.destroy();
        throw error;
      }
      // Only older agents send this header, because they read a volume while its containers may be writing to it.
      if (archive.headers['tallship-in-use'] === 'true') {
        note(io, `warning: ${source} is in use; files that change during the backup may be inconsistent`);
      }
      const writing =
        output === '-'
          ? pipeline(secret === undefined ? archive : encryptBackup(archive, secret), io.stdout, { end: false })
          : save(archive, resolve(io.cwd, output), secret);
      await writing.catch((error: Error) => {
        throw new AppError('unavailable', `the backup of ${source} did not complete: ${error.message}`, error);
      });
      if (output !== asked) note(io, `${asked} exists, so the archive was written to ${output}`);
    });
}

/** Returns `path` if no file has that name, and otherwise a name such as `data-2.tar.gz`. */
function unusedName(directory: string, path: string): string {
  let name = path;
  for (let number = 2; statSync(resolve(directory, name), { throwIfNoEntry: false })?.isFile(); number += 1)
    name = path.replace(/(\.tar)?(\.\w+)?$/, `-${number}$&`);
  return name;
}

function parseFreezeTimeout(text: string): number {
  const timeoutMs = take('--freeze-timeout', parseDuration(text));
  if (timeoutMs > 0 && timeoutMs <= freezeTimeoutMsMax) return timeoutMs;
  throw new AppError('invalid', '--freeze-timeout must be above 0 and at most 10m');
}

export function restoreCommand(context: Context): Command {
  const { io } = context;
  return withKeyFlags(new Command('restore'), 'decrypt')
    .description('Create or fill a volume from a tar archive, plain or gzipped')
    .argument('<volume>', 'volume name, or absolute path of a bind directory or file')
    .option('-i, --input <file>', 'read from a file instead of standard input')
    .option('-f, --force', "replace the volume's existing content")
    .action(
      async (
        source: string,
        { input = '-', force = false, ...flags }: KeyFlags & { input?: string; force?: boolean },
      ) => {
        if (input === '-' && isTerminal(io.stdin))
          throw new AppError('invalid', 'no archive given; use -i or redirect the input');
        if (input === '-' && flags.passphrase)
          throw new AppError('invalid', '--passphrase reads standard input; name the archive with -i');
        await refuseProjectPath(context, source);
        const secret = await backupSecret(io, flags, 'decrypt');
        const { node, path, copies } = await locate(context, source);
        if (copies.some(({ status }) => status === 'moving'))
          throw new AppError('conflict', `${source} is being moved; see \`tsctl operation ls\``);
        const size = input === '-' ? undefined : statSync(resolve(io.cwd, input), { throwIfNoEntry: false })?.size;
        const stream = Readable.from(
          decompressed(
            () => (input === '-' ? io.stdin : createReadStream(resolve(io.cwd, input), { highWaterMark: batchBytes })),
            secret,
          ),
        );
        (
          await request(context, node, 'restore', { query: { source: path, force, size }, stream }).finally(() =>
            stream.destroy(),
          )
        ).resume();
        print(io, source);
        const isCurrent = currentOf(copies).some(({ nodeId, hostname }) => node === nodeId || node === hostname);
        if (node !== undefined && copies.length > 0 && !isCurrent) {
          note(io, `to make services use this copy, run ${command('volume', 'adopt', source, node)}`);
        }
      },
    );
}

interface Location {
  /** The node that has the copy. Undefined stands for the host that the command targets. */
  readonly node: string | undefined;
  /** The volume's name or bind path as it is on `node`. */
  readonly path: string;
  readonly copy: VolumeCopy | undefined;
  readonly copies: readonly VolumeCopy[];
}

async function locate(context: Context, name: string, isLeftover = false): Promise<Location> {
  const all = context.hasManager ? await listVolumeCopies(await context.control()) : [];
  const leftover = isLeftover ? onlyLeftoverNamed(context, name, all) : undefined;
  const source = leftover?.source ?? name;
  const copies = all.filter((copy) => copy.source === normalizeSource(source));
  const node = leftover?.nodeId ?? context.node ?? holderOf(copies);
  const copy = copies.find(({ nodeId, hostname }) => node === nodeId || node === hostname);
  return { node, path: copy === undefined ? source : sourceOnNode(source, copy), copy, copies };
}

function currentOf(copies: readonly VolumeCopy[]): VolumeCopy[] {
  const usable = copies.filter(({ status }) => status !== 'stale');
  const claimed = usable.filter(({ services }) => services.length > 0);
  return claimed.length > 0 ? claimed : usable;
}

/** The node of the copy that services use; undefined if the cluster knows of none. */
function holderOf(copies: readonly VolumeCopy[]): string | undefined {
  const [copy, other] = currentOf(copies);
  if (copies.length === 0) return undefined;
  if (copy !== undefined && other === undefined && copy.status !== 'unavailable') return copy.nodeId;
  const places = copies.map(({ hostname, status }) => `${hostname} (${status})`).join(', ');
  throw new AppError('failedPrecondition', `the volume is on ${places}; select a node with --node`);
}

export async function request(
  context: Context,
  node: string | undefined,
  action: string,
  options: EngineRequest,
): Promise<IncomingMessage> {
  const engine = await context.engine(node, { isBulk: true });
  return engine.stream('POST', `/volume-data/${action}`, options).catch(async (error: unknown) => {
    if (toAppError(error).code === 'notFound')
      await requireVolumeData(engine, node === undefined ? undefined : await findNode(context, node), action);
    throw error;
  });
}

const batchBytes = 1 << 20;
const flushBytes = 16 << 20;
const compressedName = /\.t?gz$/;

/**
 * Throws if the output file lacks space, or if an empty volume would replace an existing backup without `--force`. Version 2 agents do not
 * report the volume's size, so their backups pass these checks.
 */
function requireSafeOutput({ headers }: IncomingMessage, path: string, force: boolean): void {
  const existing = statSync(path, { throwIfNoEntry: false });
  if (existing?.isFile() === false) return;
  if (headers['tallship-empty'] === 'true' && (existing?.size ?? 0) > 0 && !force)
    throw new AppError('failedPrecondition', `the volume is empty; use --force to replace ${path} with its backup`);
  // Require no space in advance for a compressed archive, whose size is known only once it is written.
  const bytes = compressedName.test(path) ? 0 : Number(headers['tallship-size'] ?? 0);
  requireSpace(existing === undefined ? dirname(path) : path, bytes);
}

function requireSpace(path: string, bytes: number): void {
  // Skip the check for a missing directory; opening the file reports that error.
  if (!existsSync(path)) return;
  const lack = lackOfSpace(statfsSync(path), { bytes, inodes: 0 });
  if (lack !== undefined) throw new AppError('failedPrecondition', `not enough space in ${path}: ${lack}`);
}

/**
 * Writes the archive to a temporary file and renames it, so that a failed backup leaves the previous backup in place. A device or pipe is
 * written directly.
 */
async function save(archive: Readable, path: string, secret: Buffer | undefined): Promise<void> {
  const filters: Duplex[] = compressedName.test(path) ? [createGzip()] : [];
  if (secret !== undefined) filters.push(Duplex.from((chunks: AsyncIterable<Buffer>) => encryptBackup(chunks, secret)));
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === false)
    return pipeline([archive, ...filters, createWriteStream(path)]);
  const target = await realpath(path).catch(() => path);
  const partial = `${target}.${process.pid}.partial`;
  try {
    await using file = await openFile(partial, 'wx', 0o600);
    await pipeline([archive, ...filters, durableWriter(file, dirname(target))]);
    await rename(partial, target);
  } finally {
    await rm(partial, { force: true });
  }
}

/** Writes in large batches, and flushes as it goes, so that little is left to flush at the end. */
function durableWriter(file: FileHandle, directory: string): Writable {
  let unflushedBytes = 0;
  let flushing: Promise<void> | undefined;
  const write = async (chunks: Buffer[]): Promise<void> => {
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    requireSpace(directory, bytes);
    const { bytesWritten } = await file.writev(chunks);
    // After a short write, write the remaining bytes, which either succeeds or throws the error that cut the write short.
    if (bytesWritten < bytes) await file.writeFile(Buffer.concat(chunks).subarray(bytesWritten));
    unflushedBytes += bytes;
    if (unflushedBytes < flushBytes || flushing !== undefined) return;
    unflushedBytes = 0;
    // Keep a failed flush in `flushing`, so that its error is thrown later. The kernel reports a write error only once.
    flushing = file.datasync().then(() => (flushing = undefined));
    flushing.catch(() => undefined);
  };
  return new Writable({
    highWaterMark: batchBytes,
    writev: (chunks, done) => void write(chunks.map(({ chunk }) => chunk)).then(() => done(), done),
    final: (done) => void Promise.all([flushing, file.sync()]).then(() => done(), done),
  });
}

async function* decompressed(
  open: () => NodeJS.ReadableStream,
  secret: Buffer | undefined,
): AsyncGenerator<Uint8Array> {
  const chunks = decryptBackup(Readable.from(open(), { objectMode: false }), secret === undefined ? [] : [secret]);
  const first = await chunks.next();
  if (first.done === true) return;
  const head = first.value;
  async function* whole(): AsyncGenerator<Uint8Array> {
    yield head;
    yield* chunks;
  }
  yield* head[0] === 0x1f && head[1] === 0x8b ? gunzipped(whole()) : whole();
}

/** Decompresses a gzip stream. It avoids `Readable.compose`, which would raise the errors of both streams where they cannot be caught. */
async function* gunzipped(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const gunzip = createGunzip();
  // The pipeline destroys `gunzip` with any error, so reading it reports them all.
  pipeline(chunks, gunzip).catch(() => undefined);
  try {
    yield* gunzip;
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && String(error.code).startsWith('Z_'))) throw error;
    const message = `the archive is damaged or truncated (${error.message}); the volume is unchanged`;
    throw new AppError('invalid', message, error);
  }
}
