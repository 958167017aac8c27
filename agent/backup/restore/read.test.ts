import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { backupEntryName } from '../../../proto/model/backups/backups.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { getAttribute, setAttribute } from '../../host/index.ts';
import { saveTree } from '../repository.ts';
import { withRestic } from '../restic.ts';
import { writeEmptyRepository } from '../testing/empty-repository.ts';
import { extract } from './read.ts';

const newerRestic = '/var/cache/tallship-test/newer/restic';
const label = 'security.selinux';
const skip = skipUnless(process.getuid?.() === 0 && existsSync(newerRestic), 'needs root and test/install-programs');

test(
  'a restic that removes extra attributes leaves the SELinux label, and restores the others',
  { skip },
  async (t) => {
    const root = mkdtempSync('/var/tmp/ts-restic-');
    t.after(() => rmSync(root, { recursive: true }));
    const [source, target] = [join(root, 'source', backupEntryName), join(root, 'target', backupEntryName)];
    const path = join(root, 'repository');
    for (const directory of [source, target, path]) mkdirSync(directory, { recursive: true });
    writeEmptyRepository(path);
    setAttribute(source, 'user.note', Buffer.from('kept'));
    setAttribute(target, label, Buffer.from('target'));
    process.env['PATH'] = `${newerRestic}:${process.env['PATH']}`;
    const repository = { target: { directory: { path, nodeId: '' } }, password: 'key', stateKey: 'state' };
    await withRestic({ repository, runDirectory: join(root, 'run'), signal: t.signal }, async (restic) => {
      const { snapshotId } = await saveTree(restic, { clusterId: 'c', runId: 'run1', name: 'data' }, source, []);
      await extract(restic, snapshotId, join(root, 'target'), { signal: t.signal });
    });
    assert.deepEqual(
      ['user.note', label].map((name) => getAttribute(target, name)?.toString()),
      ['kept', 'target'],
    );
  },
);
