/** Reads the history of a repository's files from a bucket with versioning. */
import { AppError } from '../../../proto/rpc/error.ts';
import { parseXml, type Bucket } from './bucket.ts';

/** One write or deletion of a file. */
export interface FileVersion {
  /** The file's path in the repository. */
  readonly file: string;
  readonly versionId: string;
  readonly atMs: number;
  readonly bytes: number;
  readonly isDeletion: boolean;
}

interface Entry {
  readonly Key: string;
  readonly VersionId: string;
  readonly LastModified: string;
  readonly Size?: string;
}

interface Page {
  readonly Version: readonly Entry[];
  readonly DeleteMarker: readonly Entry[];
  readonly IsTruncated: string;
  readonly NextKeyMarker: string;
  readonly NextVersionIdMarker: string;
}

/** Lists every version of the files whose path begins with `start`. */
export async function* listVersions(bucket: Bucket, start: string): AsyncGenerator<FileVersion> {
  const versionOf = ({ Key, VersionId, LastModified, Size = '0' }: Entry, isDeletion: boolean): FileVersion => ({
    file: Key.slice(bucket.prefix.length),
    versionId: VersionId,
    atMs: Date.parse(LastModified),
    bytes: Number(Size),
    isDeletion,
  });
  let markers: Record<string, string> | undefined = {};
  while (markers !== undefined) {
    const query: Record<string, string> = { versions: '', prefix: bucket.prefix + start, ...markers };
    const { error, text } = await bucket.ask({ method: 'GET', query });
    const page = error === '' ? parseXml<Page>(text, 'ListVersionsResult') : undefined;
    if (page === undefined) throw historyError('list', error || 'the answer is no list of versions');
    for (const entry of page.Version ?? []) yield versionOf(entry, false);
    for (const entry of page.DeleteMarker ?? []) yield versionOf(entry, true);
    const { IsTruncated, NextKeyMarker: key = '', NextVersionIdMarker: id = '' } = page;
    markers = IsTruncated === 'true' ? { 'key-marker': key, ...(id && { 'version-id-marker': id }) } : undefined;
    if (markers !== undefined && key === (query['key-marker'] ?? '') && id === (query['version-id-marker'] ?? ''))
      throw historyError('list', 'the server repeats a page');
  }
}

export function historyError(action: 'list' | 'read', cause: string): AppError {
  const right = action === 'list' ? 's3:ListBucketVersions' : 's3:GetObjectVersion';
  const advice = cause === 'AccessDenied' ? `; the access key needs ${right}` : '';
  return new AppError('failedPrecondition', `cannot ${action} the earlier versions in the bucket: ${cause}${advice}`);
}

/** The files that existed at a time, by path, each with the version that it had then. */
export async function filesAt(
  versions: AsyncIterable<FileVersion> | Iterable<FileVersion>,
  atMs: number,
): Promise<Map<string, FileVersion>> {
  const newest = new Map<string, FileVersion>();
  for await (const version of versions) {
    const known = newest.get(version.file);
    // Servers round times to seconds. In a tie the deletion came last, because restic never writes a file again that it has deleted.
    const isNewer = !known || version.atMs > known.atMs || (version.atMs === known.atMs && version.isDeletion);
    if (version.atMs <= atMs && isNewer) newest.set(version.file, version);
  }
  return new Map([...newest].filter(([, { isDeletion }]) => !isDeletion));
}

/** When a repository at this place was last deleted, if the bucket still has that repository's `config`. */
export async function lastDeletionOf(bucket: Bucket): Promise<number | undefined> {
  const versions = (await Array.fromAsync(listVersions(bucket, 'config'))).filter(({ file }) => file === 'config');
  const deletions = versions.filter(({ isDeletion }) => isDeletion).map(({ atMs }) => atMs);
  const lastMs = deletions.reduce((a, b) => Math.max(a, b), -Infinity);
  return versions.some(({ isDeletion, atMs }) => !isDeletion && atMs <= lastMs) ? lastMs : undefined;
}
