import type { S3Target } from '../../../proto/gen/tallship/v1/S3Target.ts';
import type { BackupReply } from '../../../proto/model/backups/backup-steps.ts';
import { Bucket } from './bucket.ts';
import { checkProtection } from './protection.ts';
import { lastDeletionOf } from './versions.ts';

/** Tests the protection of a repository's bucket. If the repository has just been created, it also looks for a deleted one in its place. */
export async function inspectBucket(
  target: S3Target,
  { isCreated, signal }: { readonly isCreated: boolean; readonly signal: AbortSignal },
): Promise<Pick<BackupReply, 'protection' | 'deletedAtMs'>> {
  using bucket = new Bucket(target, signal);
  // Ignore a failure to read the history, because backups need no right to do that.
  const deletedAtMs = isCreated ? await lastDeletionOf(bucket).catch(() => undefined) : undefined;
  return { protection: await checkProtection(bucket), ...(deletedAtMs !== undefined && { deletedAtMs }) };
}
