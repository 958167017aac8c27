import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { accountForDisks } from './disk-account.ts';

test('each file is counted in one part, and the pool by its allocated size', async (t) => {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'ts-disk-account-'));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const files = ['volumes/.pool.img', 'volumes/db/_data/row', 'containers/c/c-json.log', 'backup/cache/x', 'agent/y'];
  for (const [at, path] of files.map((name) => join(stateDirectory, name)).entries()) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, randomBytes((at + 1) * 2 ** 20));
  }
  truncateSync(join(stateDirectory, 'volumes/.pool.img'), 2 ** 28);
  const snapshotRoot = join(stateDirectory, 'volumes/.pool/snapshots');
  const [disk = assert.fail(), ...others] = await accountForDisks({ stateDirectory, snapshotRoot }, t.signal);
  assert.deepEqual(
    disk.Parts.map(({ Name, Bytes }) => `${Name} ${Math.round(Bytes / 2 ** 20)}`),
    [
      'Pool of replicated volumes 1',
      'Volumes 2',
      'Container logs 3',
      'Backup cache and staging 4',
      'Other Tallship files 5',
    ],
  );
  assert.deepEqual([others, disk.UsedBytes >= 15 * 2 ** 20], [[], true]);
});

test('the copies of checkpoints are one part, and do not count as volumes', async (t) => {
  const stateDirectory = realpathSync(mkdtempSync(join(tmpdir(), 'ts-disk-account-')));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const volumes = join(stateDirectory, 'volumes');
  for (const [at, name] of ['.checkpoint-a', '.checkpoint-b', 'db', '../snapshot'].entries()) {
    mkdirSync(join(volumes, name, '_data'), { recursive: true });
    writeFileSync(join(volumes, name, '_data/row'), randomBytes(2 ** (20 + at)));
  }
  // The copy of a replicated volume is a link to a snapshot, which is not counted here.
  symlinkSync('../snapshot', join(volumes, '.checkpoint-c'));
  const [disk = assert.fail()] = await accountForDisks({ stateDirectory, snapshotRoot: undefined }, t.signal);
  assert.deepEqual(
    disk.Parts.map(({ Name, Path, Bytes }) => [Name, Path, Math.round(Bytes / 2 ** 20)]),
    [
      ['Checkpoints', join(volumes, '.checkpoint-*'), 3],
      ['Volumes', volumes, 4],
      ['Other Tallship files', stateDirectory, 8],
    ],
  );
});
