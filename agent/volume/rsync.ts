/**
 * Copies a directory tree in passes, with rsync. Its quick check by size and modification time misses some writes, so
 * before each pass the source lists the files whose inode or ctime changed, and the target invalidates its copies of them.
 */
import { existsSync } from 'node:fs';
import { mkdir, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { CopyPass } from '../../proto/model/volume-move.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { runOrThrow, runStreaming, type ByteStreams } from '../host/index.ts';
import { singleFileName, type Tree } from './driver.ts';

const tmpfsMagic = 0x01021994;
/** rsync's exit codes for files that changed or vanished while it read them. */
const partialTransfer = [23, 24];
/** In the target's work directory: the last pass copied everything, and no scan has found a change since. */
const currentMarker = 'current';
const list = String.raw`find "$ROOT" -printf '%i %s %C@ %P\0'`;

/** Scripts are constants; paths reach them through the environment. */
async function shell(
  script: string,
  tree: Tree,
  streams: ByteStreams,
  tolerated: number[] = [],
): Promise<{ code: number | null; stderr: string }> {
  const env = { PATH: process.env['PATH'], LC_ALL: 'C', ROOT: tree.root, WORK: tree.work, TMPDIR: tree.work };
  // Node's pipes are sockets. Bash takes that for a remote login and reads ~/.bashrc, whose output would corrupt the stream.
  const { code, stderr } = await runStreaming('bash', ['--norc', '-euo', 'pipefail', '-c', script], {
    ...streams,
    env,
  });
  if (code === 0 || tolerated.includes(code ?? 0)) return { code, stderr };
  throw new AppError('failedPrecondition', stderr || `the copy of ${tree.root} was killed`);
}

export async function requireCopy(): Promise<void> {
  await runOrThrow('rsync', ['--version']).catch((error: unknown) => {
    throw new AppError('failedPrecondition', 'cannot run rsync; install it on this node', error);
  });
}

export async function scan(tree: Tree, pass: CopyPass, streams: ByteStreams): Promise<void> {
  // On tmpfs, a write through a memory mapping changes no timestamp.
  if (pass === 'first' || (await statfs(tree.root)).type === tmpfsMagic) await writeFile(join(tree.work, 'list'), '');
  // Elsewhere it does so only on a clean page, hence the sync. A file that a live scan misses counts as changed later.
  const script = `cd "$WORK"
    ${pass === 'final' ? list : `{ ${list} || true; sync -f "$ROOT"; }`} | sort -z >next
    comm -z -13 list next | cut -z -d' ' -f4-
    mv next list`;
  const { signal } = streams;
  const isFile = (await stat(tree.root)).isFile();
  await shell(script, tree, isFile ? { signal } : streams);
  if (!isFile) return;
  // The daemon serves only directories, so a single file is sent from a snapshot.
  const snapshot = join(tree.work, 'snapshot', singleFileName);
  await mkdir(dirname(snapshot), { recursive: true });
  await runOrThrow('cp', ['-a', '--reflink=auto', '--remove-destination', tree.root, snapshot], { signal });
  await streams.write?.(Buffer.from(`${singleFileName}\0`));
}

export async function requireUnchanged(tree: Tree, { signal }: ByteStreams): Promise<void> {
  const complain = 'echo "another process wrote to $ROOT after its tasks had stopped" >&2; exit 1';
  await shell(`${list} | sort -z | cmp -s - "$WORK/list" || { ${complain}; }`, tree, { signal });
}

/** Reads the output of `scan`. Hard-linked files are deleted, because the source may have separated them since. */
export async function invalidate(tree: Tree, streams: ByteStreams): Promise<void> {
  const script = String.raw`cd "$ROOT"
    sort -z >"$WORK/changed"
    [ -s "$WORK/changed" ] || exit 0
    rm -f "$WORK/${currentMarker}"
    find . -type f -printf '%P\0' | sort -z | comm -z -12 - "$WORK/changed" | sed -z 's|^|./|' |
      xargs -0r sh -c 'find "$@" -links +1 -delete -o -exec touch -c -d @86401 {} +' sh`;
  await shell(script, tree, streams);
}

/** The chroot keeps a container's symlinks, and the other node's requests, inside the tree. */
const daemonConfig = `log file = /dev/null
reverse lookup = no
[data]
path = %ROOT%
use chroot = yes
read only = yes
uid = 0
gid = 0
numeric ids = yes
munge symlinks = no
`;

/** The receiver judges the outcome, and gets the sender's errors in the stream. */
export async function send(tree: Tree, streams: ByteStreams): Promise<void> {
  await writeFile(join(tree.work, 'rsyncd.conf'), daemonConfig);
  const root = (await stat(tree.root)).isFile() ? join(tree.work, 'snapshot') : tree.root;
  await shell('rsync --server --daemon --config="$WORK/rsyncd.conf" . || true', { ...tree, root }, streams);
}

/** A few files are flushed one by one, so that the service does not wait for the target's other writes. */
const flush = String.raw`find "$ROOT" -type f,d -cnewer "$WORK/changed" -print0 >"$WORK/written"
  if [ "$(grep -zc '' "$WORK/written")" -gt 100 ]; then sync -f "$ROOT"; else xargs -0r -n8 -P8 sync <"$WORK/written"; fi`;

const passFlags: Partial<Record<CopyPass, string>> = { checksum: '--checksum', verify: '--dry-run --itemize-changes' };

export async function receive(tree: Tree, pass: CopyPass, streams: ByteStreams): Promise<void> {
  const marker = join(tree.work, currentMarker);
  // These passes only bring changes over. The other ones also check the copy.
  if ((pass === 'catchUp' || pass === 'final') && existsSync(marker)) return;
  await rm(marker, { force: true });
  // The "remote shell" connects rsync to this script's standard input and output, and exits when the sender does.
  const script = `exec rsync --archive --hard-links --acls --xattrs --sparse --numeric-ids --inplace --delete \
    ${passFlags[pass] ?? ''} --blocking-io --rsh="sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3 4>&- 2>&-'" \
    source::data/ "$ROOT/" 3<&0 4>&1 >&2 </dev/null`;
  const copying = shell(script, tree, streams, pass === 'final' || pass === 'verify' ? [] : partialTransfer);
  if (pass === 'first') await writeBackDuring(copying, tree, streams);
  const { code, stderr } = await copying;
  if (pass === 'verify') {
    if (stderr !== '') throw new AppError('failedPrecondition', `the copy differs from the original: ${stderr}`);
    return;
  }
  await shell(flush, tree, { signal: streams.signal });
  if (code === 0) await writeFile(marker, '');
}

/** Keeps the disk busy while the network is. Left alone, the kernel would write most of the data only in the final flush. */
async function writeBackDuring(copying: Promise<unknown>, tree: Tree, { signal }: ByteStreams): Promise<void> {
  const input = new PassThrough();
  // An exit code above 128 is a timeout. The loop ends with the input.
  const writing = shell('while read -rt 0.2 || [ $? -gt 128 ]; do sync -f "$ROOT"; done', tree, { input, signal });
  // Both must have ended before the step does. The kernel reports a write error only once, so it must not get lost here.
  for (const result of await Promise.allSettled([copying.finally(() => input.end()), writing]))
    if (result.status === 'rejected') throw result.reason;
}

export async function fingerprint(tree: Tree, { signal }: ByteStreams): Promise<string> {
  const entries = String.raw`find "$ROOT" -type d -printf '%i %P\0' -o -printf '%i %s %T@ %P\0'`;
  return (await shell(`${entries} | sort -z | sha256sum >&2`, tree, { signal })).stderr;
}
