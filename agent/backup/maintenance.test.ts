/** Uses the restic on PATH. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it, type TestContext } from 'node:test';
import { backupItem } from '../../proto/model/backups/backups.ts';
import { decode } from '../../proto/rpc/index.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import type { ByteStreams } from '../host/index.ts';
import { setAsideAltered } from './altered-packs.ts';
import { forget, repairIndex, verify } from './maintenance.ts';
import { listRunsToRestore, saveManifest, saveTree } from './repository.ts';
import { withRestic, type Restic } from './restic.ts';
import { extract } from './restore/read.ts';
import { runBackupStep, type BackupParts } from './steps.ts';
import { writeEmptyRepository } from './testing/empty-repository.ts';

const skip = skipUnless(findProgram('restic'), 'needs restic');
const name = { clusterId: 'c', runId: 'run1', name: 'uploads' };
const content = randomBytes(200_000);
const hasContent = (file: string): boolean => fs.statSync(file).size >= content.length;

const run = { ...decode('BackupRun', Buffer.alloc(0)), id: 'run1', clusterId: 'c' };

/** A directory with one file to save, and a place for its repository. */
function setUp(t: TestContext) {
  const root = fs.mkdtempSync(join(tmpdir(), 'ts-restic-'));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const [path, source, restored] = [join(root, 'repository'), join(root, 'source'), join(root, 'restored')];
  for (const directory of [path, source, restored]) fs.mkdirSync(directory);
  fs.writeFileSync(join(source, 'file'), content);
  const repository = { target: { directory: { path, nodeId: '' } }, password: 'key', stateKey: 'state' };
  const options = {
    repository,
    runDirectory: join(root, 'run'),
    cacheDirectory: join(root, 'cache'),
    signal: t.signal,
  };
  const assertNextRestores = async (restic: Restic, parentId: string): Promise<void> => {
    const { snapshotId } = await saveTree(restic, name, source, ['--parent', parentId]);
    fs.rmSync(options.cacheDirectory, { recursive: true });
    const tree = await extract(restic, snapshotId, restored, { signal: t.signal });
    assert.ok(fs.readFileSync(join(tree, 'file')).equals(content));
  };
  return { root, path, source, options, assertNextRestores };
}

for (const [what, files, damage] of [
  ['lost the content of a file', 'data/*/*', (file: string) => hasContent(file) && fs.rmSync(file)],
  ['a truncated file', 'data/*/*', (file: string) => hasContent(file) && fs.truncateSync(file, 1000)],
  ['lost its directories', 'data/*/*', (file: string) => hasContent(file) || fs.rmSync(file)],
  ['lost its index', 'index/*', (file: string) => fs.rmSync(file)],
] as const)
  it(`a backup to a repository that has ${what} can be restored`, { skip }, async (t) => {
    const { path, source, options, assertNextRestores } = setUp(t);
    await withRestic(options, async (restic) => {
      writeEmptyRepository(path);
      const parent = await saveTree(restic, name, source, ['--force']);
      assert.equal(await repairIndex(restic), false);
      for (const file of fs.globSync(join(path, files))) damage(file);
      assert.equal(await repairIndex(restic), true);
      const items = [backupItem({ kind: 'BACKUP_DATA', name: name.name, ...parent })];
      await saveManifest(restic, { ...run, items });
      const { errors, manifestIds } = await verify(restic, 0);
      assert.equal(manifestIds.length, files === 'index/*' ? 0 : 1);
      assert.match(errors.join(), files === 'index/*' ? /^$/ : /^backup run1 lacks data of uploads/);
      await assertNextRestores(restic, parent.snapshotId);
    });
  });

it('altered files are kept aside, and their content is uploaded again', { skip }, async (t) => {
  const { root, path, source, options, assertNextRestores } = setUp(t);
  await withRestic(options, async (restic) => {
    writeEmptyRepository(path);
    const parent = await saveTree(restic, name, source, ['--force']);
    const packs = fs.globSync(join(path, 'data/*/*'));
    for (const file of packs) fs.writeFileSync(file, fs.readFileSync(file).fill(0, 20, 40));
    const { alteredPackIds } = await verify(restic, 0);
    assert.equal(alteredPackIds.length, packs.length);
    const setAside = (repositoryPath: string): Promise<boolean> =>
      setAsideAltered(restic, alteredPackIds, { repositoryPath, stateDirectory: root });
    await setAside('').catch((error: unknown) => {
      assert.match(String(error), /install restic 0.17 .* or move these files out of the repository: data/);
      return setAside(path);
    });
    await repairIndex(restic);
    assert.equal(fs.globSync(join(root, '*/damaged/*/pack-*')).length, packs.length);
    await assertNextRestores(restic, parent.snapshotId);
  });
});

it('a backup whose manifest is lost is named, and does not block the others', { skip }, async (t) => {
  const { root, path, options } = setUp(t);
  await withRestic(options, async (restic) => {
    writeEmptyRepository(path);
    await saveManifest(restic, run);
    for (const file of fs.globSync(join(path, 'data/*/*'))) fs.rmSync(file);
    await repairIndex(restic);
    const { errors, manifestIds, unreadableRunIds } = await verify(restic, 0);
    assert.match(errors.join(), /^backup run1 has lost its list of contents/);
    assert.equal(manifestIds.length, 1);
    const other = await saveManifest(restic, { ...run, id: 'run2' });
    const step = { type: 'runs', prefix: '', knownIds: [] } as const;
    await assert.rejects(listRunsToRestore(restic, { ...step, prefix: 'run1' }), /run1 is lost; .* --backup .*run2/);
    assert.deepEqual(await listRunsToRestore(restic, { ...step, skipsLost: true }), [other]);
    const access = {
      repository: options.repository,
      repositoryId: await restic.repositoryId(),
      clusterId: 'c',
      isLinked: false,
    };
    const listing = await runBackupStep(
      { runDirectory: root, stateDirectory: root } as BackupParts,
      { ...access, action: 'list', knownManifestIds: [] },
      { signal: t.signal } as ByteStreams,
    );
    assert.deepEqual(listing, { manifestIds: [other.manifestId], runs: [other] });
    await forget(restic, { action: 'forget', runIds: unreadableRunIds, prune: false, clusterId: 'c' }, 0);
    assert.deepEqual([unreadableRunIds, (await verify(restic, 0)).errors], [['run1'], []]);
  });
});
