/** Keeps the stored result of the bucket's test up to date. The test itself is agent/backup/s3/protection.ts. */
import type { BucketProtection } from '../../proto/gen/tallship/v1/BucketProtection.ts';
import { backupConfigId, type BackupTarget } from '../../proto/model/backups/backups.ts';
import { isEqual } from '../../proto/model/index.ts';
import type { Transaction } from '../store/index.ts';

/** How often the bucket is tested. Each test leaves a small version in it, and denied requests in the provider's audit log. */
export const protectionPeriodMs = 24 * 3_600_000;

/** Stands for the result that an agent of an earlier release leaves out. */
export const untested: BucketProtection = {
  state: 'BUCKET_UNKNOWN',
  reason: 'the node that opened the repository can test the bucket only once its upgrade is finished',
};

/** Stores the result of a repeated test of `target`. A test without a verdict does not end a known lack of protection. */
export function recordProtection(tx: Transaction, target: BackupTarget, protection: BucketProtection): void {
  const config = tx.get('BACKUP_CONFIG', backupConfigId);
  if (config === undefined || !isEqual(config.target, target) || isEqual(config.protection, protection)) return;
  if (protection.state === 'BUCKET_UNKNOWN' && config.protection?.state === 'BUCKET_UNPROTECTED') return;
  tx.patch('BACKUP_CONFIG', backupConfigId, { protection });
}
