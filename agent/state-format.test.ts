import assert from 'node:assert/strict';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { claimStateDirectory } from './state-format.ts';

test('unmarked state gets a marker; a newer or damaged marker is refused and kept', async () => {
  await using state = await mkdtempDisposable(join(tmpdir(), 'ts-format-'));
  const marker = join(state.path, 'format-version');
  await claimStateDirectory(state.path);
  assert.equal(await readFile(marker, 'utf8'), '6\n');
  for (const [text, error] of [
    ['7\n', /has format version 7/],
    ['', /no version number/],
  ] as const) {
    await writeFile(marker, text);
    await assert.rejects(claimStateDirectory(state.path), error);
    assert.equal(await readFile(marker, 'utf8'), text);
  }
});
