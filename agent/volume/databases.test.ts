import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { databaseIn } from './databases.ts';
import { directoryDriver } from './directory-driver.ts';

const sqlite = 'SQLite format 3\0';

function treeOf(t: TestContext, files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), 'tallship-databases-'));
  t.after(() => rmSync(root, { recursive: true }));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  return root;
}

for (const [files, kind] of [
  [{ PG_VERSION: '17' }, 'DATABASE_SERVER'],
  [{ '18/docker/PG_VERSION': '18' }, 'DATABASE_SERVER'],
  [{ ibdata1: '' }, 'DATABASE_SERVER'],
  [{ WiredTiger: '' }, 'DATABASE_SERVER'],
  [{ 'dump.rdb': 'REDIS0011' }, 'DATABASE_SERVER'],
  [{ 'member/snap/db': '', 'member/wal/0.wal': '' }, 'DATABASE_SERVER'],
  [{ 'data/store': sqlite }, 'DATABASE_EMBEDDED'],
  [{ 'app.db': '', 'app.db-wal': '' }, 'DATABASE_EMBEDDED'],
  [{ 'Thumbs.db': 'thumbnails', 'photos/1.jpg': '' }, undefined],
] as const) {
  test(`${Object.keys(files).join(' and ')}: ${kind ?? 'no database'}`, (t) => {
    assert.equal(databaseIn(directoryDriver, treeOf(t, files)), kind);
  });
}

test('finds a database in a bound file, and opens neither links nor FIFOs in a directory', (t) => {
  const file = join(treeOf(t, { 'app.db': sqlite }), 'app.db');
  const root = treeOf(t, {});
  symlinkSync(file, join(root, 'link.db'));
  execFileSync('mkfifo', [join(root, 'pipe.db')]);
  assert.deepEqual(
    [databaseIn(directoryDriver, file), databaseIn(directoryDriver, root)],
    ['DATABASE_EMBEDDED', undefined],
  );
});

test('reads only a few files of a large directory, and still sees a marker in it', (t) => {
  const root = treeOf(t, Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [`upload${at}`, ''])));
  const readStart = t.mock.fn(directoryDriver.readStart.bind(directoryDriver));
  assert.equal(databaseIn({ ...directoryDriver, readStart }, root), undefined);
  assert.ok(readStart.mock.callCount() < 100);
  writeFileSync(join(root, 'WiredTiger'), '');
  assert.equal(databaseIn(directoryDriver, root), 'DATABASE_SERVER');
});

for (const [name, other] of [
  ['lists', { PG_VERSION: '17' }],
  ['reads', { rows: sqlite }],
] as const) {
  test(`${name} nothing through a link that replaces a directory during the search`, (t) => {
    const [root, outside] = [treeOf(t, { 'sub/rows': 'own' }), treeOf(t, other)];
    let samples = 0;
    const sample = (directory: string, count: number) => {
      const entries = directoryDriver.sample(directory, count);
      if (++samples === (name === 'lists' ? 1 : 2)) {
        renameSync(join(root, 'sub'), join(root, 'moved'));
        symlinkSync(outside, join(root, 'sub'));
      }
      return entries;
    };
    assert.equal(databaseIn({ ...directoryDriver, sample }, root), undefined);
  });
}
