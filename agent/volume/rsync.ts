/**
 * Copies a directory tree in passes, with rsync. Its quick check by size and modification time misses some writes, so
 * before each pass the source lists the files whose inode or ctime changed, and the target invalidates its copies of them.
 * rsync compares a checksum of every file that it transfers, so a file is read again only if there is a reason to doubt its copy.
 */
import { existsSync } from 'node:fs';
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { DiskUsage } from '../../proto/base/free-space.ts';
import {
  endOfScan,
  listScript,
  noSparseFiles,
  scanScript,
  sendScript,
  singlyLinked,
  unchangedScript,
} from '../../proto/model/data/copy-scripts.ts';
import type { CopyPass } from '../../proto/model/data/volume-move.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { runOrThrow, runStreaming, type ByteStreams } from '../host/index.ts';
import type { Tree } from './driver.ts';
import { ignoreHostLabel } from './host-attributes.ts';
import { outdatedSeconds, patchedBytesMin, patchFiles } from './patch-files.ts';

/** rsync's exit codes for files that changed or vanished while it read them. */
const partialTransfer = [23, 24];
/**
 * rsync's exit codes that count as a complete pass. That includes vanished files (24), because the next scan lists their directory and so
 * brings the copy up to date.
 */
const completeTransfer = [0, 24];
/** A marker file in the target's work directory. It means that the last pass was complete. */
const currentMarker = 'current';
/** The marker file that replaces `currentMarker` after a scan. It means that the copy lacks only what the file `changed` lists. */
const listedMarker = 'listed';
/** A marker file in the target's work directory. It means that the tree is small enough for rsync to keep its whole file list in memory. */
const wholeListMarker = 'whole-list';
/**
 * The most entries for which rsync keeps its whole file list in memory, which takes about 40 MB per process. A longer list is sent
 * incrementally, at one round trip per 1,000 files.
 */
const wholeListEntriesMax = 300_000;
/**
 * The largest list of names to pass to rsync. A longer list is slow, because rsync checks each name that it receives against each name that
 * it has asked for.
 */
const namesBytesMax = 16 * 1024;

/** Runs a Bash script. Paths reach the script through the environment, so that they are never parsed as shell code. */
async function shell(
  script: string,
  { root, work, original }: Tree & { readonly original?: string },
  streams: ByteStreams,
  tolerated: number[] = [],
): Promise<{ code: number | null; stderr: string }> {
  const env = { PATH: process.env['PATH'], LC_ALL: 'C', ROOT: root, WORK: work, TMPDIR: work, ORIGINAL: original };
  // Pass `--norc`. Node's pipes are sockets, so Bash would assume a remote login and read ~/.bashrc, whose output would corrupt the stream.
  const { code, stderr } = await runStreaming('bash', ['--norc', '-euo', 'pipefail', '-c', script], {
    ...streams,
    env,
  });
  if (code === 0 || tolerated.includes(code ?? 0)) return { code, stderr };
  throw new AppError('failedPrecondition', stderr || `the copy of ${root} was killed`);
}

async function rsyncVersion(): Promise<string> {
  const { stdout } = await runOrThrow('rsync', ['--version']).catch((error: unknown) => {
    throw new AppError('failedPrecondition', 'cannot run rsync; install it on this node', error);
  });
  return stdout;
}

export async function requireCopy(): Promise<void> {
  await rsyncVersion();
}

export async function scan(tree: Tree, pass: CopyPass, streams: ByteStreams): Promise<void> {
  await shell(scanScript(pass), tree, streams);
}

/** The files that have changed since the last scan, and their full size. Unlike a scan, this flushes nothing. */
export async function measureChanges(tree: Tree, { signal }: ByteStreams): Promise<DiskUsage> {
  const script = String.raw`{ ${listScript} 2>/dev/null || true; } | sort -z | comm -z -13 "$WORK/list" - | cut -z -d' ' -f2 | tr '\0' '\n' |
    awk '{ bytes += $1 } END { printf "%.0f %d", bytes, NR }' >&2`;
  const [bytes = NaN, inodes = NaN] = (await shell(script, tree, { signal })).stderr.split(' ').map(Number);
  return { bytes, inodes };
}

export async function requireUnchanged(tree: Tree, { signal }: ByteStreams): Promise<void> {
  await shell(unchangedScript('tasks'), tree, { signal });
}

/**
 * Runs on the target of a copy. It reads the output of `scan`, and adds the files that have changed on the target since the last pass.
 * Hard-linked files are deleted, because the source may have separated them since.
 */
export async function invalidate(tree: Tree, streams: ByteStreams): Promise<void> {
  const [current, listed] = [`"$WORK/${currentMarker}"`, `"$WORK/${listedMarker}"`];
  const isCurrent = existsSync(join(tree.work, currentMarker));
  // Look for files that changed here since the last pass only if that is needed. Without the `-cnewer` test, `find` reads only the
  // directories.
  const touched = isCurrent && !tree.isPrivate ? String.raw`-cnewer ${current} -fprintf "$WORK/touched" '%P\0'` : '';
  // The script walks the tree before it reads its input, so that the walk overlaps with the source's scan.
  const script = String.raw`cd "$ROOT"
    rm -f ${listed} "$WORK/${wholeListMarker}"
    : >"$WORK/touched"
    find . -fprintf "$WORK/entries" '\0' -type f -printf '%P\0' ${touched} | sort -z >"$WORK/files"
    sort -zu - "$WORK/touched" >"$WORK/changed"
    ${isCurrent ? `mv ${current} ${listed}` : ''}
    [ "$(cat "$WORK/entries" "$WORK/changed" | grep -zc '')" -gt ${wholeListEntriesMax} ] || : >"$WORK/${wholeListMarker}"
    grep -zqx ${endOfScan} "$WORK/changed" || rm -f ${listed}
    deleted=$(comm -z -12 "$WORK/files" "$WORK/changed" | sed -z 's|^|./|' |
      xargs -0r sh -c 'find "$@" -links +1 -delete -printf x -o -exec touch -c -d @${outdatedSeconds} {} +' sh)
    [ -z "$deleted" ] || printf '\0' >>"$WORK/changed"`;
  await shell(script, tree, streams);
}

export async function send(tree: Tree, streams: ByteStreams): Promise<void> {
  await shell(sendScript, tree, streams);
}

/**
 * A script that flushes what a pass has written. Up to 100 files are synced one by one, so that the service does not wait for the target's
 * other writes.
 */
const flush = String.raw`cd "$ROOT"
  if xargs -0 sh -c 'find "$@" -type f,d -cnewer "$WORK/changed" -print0' sh <"$WORK/paths" | head -zn101 >"$WORK/written" &&
    [ "$(grep -zc '' "$WORK/written")" -le 100 ]; then xargs -0r -n8 -P8 sync <"$WORK/written"; else sync -f .; fi`;

const wholeTree = ['.'];

const metadataFlags = `--archive --hard-links --acls --xattrs ${ignoreHostLabel.rsync} --numeric-ids`;

/** The options that decide how rsync writes a file. */
const writeModes = {
  /** Needs no room for a second copy of a file, and keeps holes, also those that no scan has seen. */
  inPlaceWithHoles: '--inplace --sparse',
  inPlace: '--inplace',
  /** Builds a new file with holes, and renames it over the old one. */
  replace: '--sparse',
} as const;
type WriteMode = keyof typeof writeModes;

/**
 * Before version 3.3.0, rsync corrupts a file when it applies a delta in place with holes: if the new content ends in zeros, the old bytes
 * stay there, and rsync reports success. Such a version writes in place only if the scan has ruled out holes.
 */
async function deltaWriteMode({ work }: Tree): Promise<WriteMode> {
  const hasFiles = (await stat(join(work, 'files'))).size > 0;
  if (!hasFiles || !/^rsync +version v?(2|3\.[0-2])\./.test(await rsyncVersion())) return 'inPlaceWithHoles';
  const isDense = existsSync(join(work, listedMarker)) && (await changedNames(work)).includes(noSparseFiles);
  return isDense ? 'inPlace' : 'replace';
}

/** Names are bytes, hence Latin-1. */
async function changedNames(work: string): Promise<string[]> {
  return (await readFile(join(work, 'changed'), 'latin1')).split('\0').slice(0, -1);
}

/** The paths that `invalidate` has listed, unless it is simpler to walk the whole tree. */
async function changedPaths({ work }: Tree, mode: WriteMode): Promise<readonly string[]> {
  if ((await stat(join(work, 'changed'))).size > namesBytesMax) return wholeTree;
  const names = (await changedNames(work)).filter((name) => name !== endOfScan && name !== noSparseFiles);
  // Replacing a file changes its directory, which is not listed, but must get its time back and be flushed.
  if (mode === 'replace' && names.length > 0) return wholeTree;
  // Copy the whole tree if the root is listed or a name has wildcard characters, which some versions of rsync treat as a pattern.
  if (names.some((name) => name === '' || /[*?[\\]/.test(name))) return wholeTree;
  // Prefix each name with `./`, because rsync would read a name that begins with # as a comment.
  return names.map((name) => `./${name}`);
}

function flagsOf(pass: CopyPass, isListed: boolean, paths: readonly string[]): string {
  if (pass === 'verify') return '--dry-run --itemize-changes';
  if (pass === 'checksum' && !isListed) return '--checksum';
  return paths === wholeTree ? '' : '--recursive --from0 --files-from="$WORK/paths"';
}

/** Calls `copy` with the rsync command for what `invalidate` has listed, if anything. `copy` returns rsync's exit code. */
async function runPass(
  tree: Tree,
  pass: CopyPass,
  mode: WriteMode,
  copy: (rsync: string, tolerated: number[]) => Promise<number | null>,
): Promise<boolean> {
  const [current, listed] = [join(tree.work, currentMarker), join(tree.work, listedMarker)];
  // The verify pass compares the whole tree, and does not trust the list of changed files.
  const isListed = pass !== 'verify' && existsSync(listed);
  for (const marker of [current, listed]) await rm(marker, { force: true });
  const paths = isListed ? await changedPaths(tree, mode) : wholeTree;
  await writeFile(join(tree.work, 'paths'), `${paths.join('\0')}\0`, 'latin1');
  const rsync = `rsync ${metadataFlags} ${writeModes[mode]} --delete ${flagsOf(pass, isListed, paths)}`;
  const code = paths.length === 0 ? 0 : await copy(rsync, pass === 'final' || pass === 'verify' ? [] : partialTransfer);
  const isComplete = completeTransfer.includes(code ?? -1);
  if (isComplete && pass !== 'verify') await writeFile(current, '');
  return isComplete;
}

export async function receive(tree: Tree, pass: CopyPass, streams: ByteStreams): Promise<void> {
  await runPass(tree, pass, await deltaWriteMode(tree), async (rsync, tolerated) => {
    const listing = existsSync(join(tree.work, wholeListMarker)) ? '--no-inc-recursive' : '';
    // The "remote shell" (`--rsh`) connects rsync to this script's standard input and output, and exits when the sending rsync does.
    const script = `exec ${rsync} ${listing} --blocking-io --rsh="sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3 4>&- 2>&-'" \
      source::data/ "$ROOT/" 3<&0 4>&1 >&2 </dev/null`;
    const copying = shell(script, tree, streams, tolerated);
    if (pass === 'first') await writeBackDuring(copying, tree, streams);
    const { code, stderr } = await copying;
    if (pass !== 'verify') await shell(flush, tree, { signal: streams.signal });
    else if (stderr !== '') throw new AppError('failedPrecondition', `the copy differs from the original: ${stderr}`);
    return code;
  });
}

/**
 * The command for the first local copy. cp copies within the kernel, or shares the blocks. It drops extended attributes silently unless
 * `--preserve` names them. Without `--remove-destination`, a name that a changing directory lists twice could be written through a link.
 */
const cp = 'cp -a --preserve=xattr --reflink=auto --remove-destination';
/** When and how a tree is split among several cp processes. A single cp creates small files far more slowly than a disk can write them. */
const sharing = { entriesMin: 1000, subtreesMin: 32, depthMax: 4, processesMax: 4 };

/**
 * Splits the scanned tree at the first depth that has enough directories. The directories above that depth are created first, so that
 * no cp can put a symlink on another's path. They get their attributes last, from `rsync`.
 */
function firstCopy(rsync: string): string {
  const processes = Math.min(availableParallelism(), sharing.processesMax);
  return String.raw`count() { grep -zcE "$1" "$WORK/$2" || true; }
    depth=1 pattern='./*'
    until [ "$(count "^([^ ]+ ){3}d[0-9]+ ([^/]+/){$((depth - 1))}[^/]+$" list)" -ge ${sharing.subtreesMin} ]; do
      ((++depth <= ${sharing.depthMax})) || break
      pattern+='/*'
    done
    if [ $depth -gt ${sharing.depthMax} ] || [ "$(count '' list)" -lt ${sharing.entriesMin} ] || grep -zqvE '${singlyLinked}' "$WORK/list"; then
      exec ${cp} -T "$ORIGINAL" "$ROOT"
    fi
    mkdir -p "$ROOT"
    cd "$ORIGINAL"
    find . -maxdepth $depth -type d ! -path "$pattern" -fprint0 "$WORK/above" -o -print0 >"$WORK/parts"
    (cd "$ROOT"; xargs -0 mkdir -p <"$WORK/above")
    xargs -0 -P${processes} -n$(($(count '' parts) / ${sharing.subtreesMin} + 1)) ${cp} --parents -t "$ROOT" <"$WORK/parts"
    exec ${rsync} --whole-file --from0 --files-from="$WORK/above" . "$ROOT/"`;
}

/**
 * Takes the place of `send` and `receive` for a temporary copy of a directory on the same host, which it does not flush. Both trees
 * have the same work directory. Returns whether it could read every file.
 */
export function copyLocally(original: string, tree: Tree, pass: CopyPass, streams: ByteStreams): Promise<boolean> {
  // A local copy applies no deltas. With `--whole-file`, every version of rsync empties a file before it writes to it.
  return runPass(tree, pass, 'inPlaceWithHoles', async (rsync, tolerated) => {
    // Report any failure of the first pass as a partial transfer, because the next pass repairs it.
    const first = `trap '[ $? = 0 ] || exit ${partialTransfer[0]}' EXIT; (${firstCopy(rsync)})`;
    const script = pass === 'first' ? first : await laterCopy(rsync, original, tree, streams);
    return (await shell(script, { ...tree, original }, streams, tolerated)).code;
  });
}

/** Patches the large files that the last scan found to have changed, and returns the script that copies their attributes and the rest. */
async function laterCopy(rsync: string, original: string, tree: Tree, { signal }: ByteStreams): Promise<string> {
  const copy = `${rsync} --whole-file "$ORIGINAL/" "$ROOT/"`;
  const large = (await readFile(join(tree.work, 'new'), 'latin1')).split('\0').flatMap((line) => {
    // Leave out the names that rsync would read as patterns.
    const [, inode = '', size, name] = /^(\d+) (\d+) \S+ f1 ([^*?[\\\n]+)$/.exec(line) ?? [];
    return name !== undefined && Number(size) >= patchedBytesMin ? { name, inode: BigInt(inode) } : [];
  });
  const patched = await patchFiles(original, tree.root, large, signal);
  if (patched.length === 0) return `exec ${copy}`;
  await writeFile(join(tree.work, 'patched'), patched.map((name) => `/${name}\0`).join(''), 'latin1');
  // If a patched file has vanished since, copy everything that is still outdated.
  return `${copy} --from0 --size-only --files-from="$WORK/patched" 2>/dev/null || exec ${copy}
    exec ${copy} --from0 --exclude-from="$WORK/patched"`;
}

/**
 * Syncs the target repeatedly while the copy runs, so that disk writes overlap with the transfer. The kernel would otherwise write most of
 * the data only in the final flush.
 */
async function writeBackDuring(copying: Promise<unknown>, tree: Tree, { signal }: ByteStreams): Promise<void> {
  const input = new PassThrough();
  // Sync every 0.2 s until the input ends. An exit code above 128 means that `read` timed out.
  const writing = shell('while read -rt 0.2 || [ $? -gt 128 ]; do sync -f "$ROOT"; done', tree, { input, signal });
  // Wait for both the copy and the sync loop, and throw the error of either. The kernel reports a write error only once, so it must not be
  // lost here.
  for (const result of await Promise.allSettled([copying.finally(() => input.end()), writing]))
    if (result.status === 'rejected') throw result.reason;
}

export async function fingerprint(tree: Tree, { signal }: ByteStreams): Promise<string> {
  const entries = String.raw`find "$ROOT" -type d -printf '%i %P\0' -o -printf '%i %s %T@ %P\0'`;
  return (await shell(`${entries} | sort -z | sha256sum >&2`, tree, { signal })).stderr;
}
