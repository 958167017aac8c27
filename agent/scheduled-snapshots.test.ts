import assert from 'node:assert/strict';
import { readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { saveIfDue } from './scheduled-snapshots.ts';

test('snapshots rotate once per interval, and a failed one replaces nothing', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'ts-snapshots-'));
  const files = {
    '20200101T000000.000Z.snapshot': 'first',
    '20200102T000000.000Z.snapshot': 'second',
    'own.snapshot': 'own',
  };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(directory.path, name), text);
    utimesSync(join(directory.path, name), 0, 0);
  }
  const contents = () =>
    readdirSync(directory.path)
      .sort()
      .map((name) => readFileSync(join(directory.path, name), 'utf8'));
  const save = (text: string) =>
    saveIfDue(directory.path, { intervalHours: 1, keep: 2 }, async function* () {
      yield Buffer.from(text);
      if (text === 'broken') throw new Error('no leader');
    });

  await assert.rejects(save('broken'), /no leader/);
  assert.deepEqual(contents(), ['first', 'second', 'own']);
  await save('third');
  await save('not due');
  assert.deepEqual(contents(), ['second', 'third', 'own']);
});
