import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Problem } from '../api.ts';
import { withFailedServices } from './failed-backups.ts';

test('the entry about backups marks only the services whose data the last backup failed to save', () => {
  const items = [{ services: ['crm_db'], error: 'the dump failed' }, { services: ['shop_db'] }];
  const runs = [decode('BackupRun', encode('BackupRun', { state: 'BACKUP_PARTIAL', items }))];
  const services = ['crm_db', 'shop_db'].map((name) => ({ id: `id-${name}`, name }));
  const idsOf = (kind: string): readonly string[] =>
    withFailedServices({ kind, serviceIds: [] } as unknown as Problem, runs, services).serviceIds;
  assert.deepEqual([idsOf('backup-failed'), idsOf('disk-low')], [['id-crm_db'], []]);
});
