import assert from 'node:assert/strict';
import { chmodSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { adoptImplied } from './implied.ts';

const root = mkdtempSync(join(tmpdir(), 'implied-test-'));
after(() => rmSync(root, { recursive: true, force: true }));

function layer(...files: readonly string[]): string {
  const directory = mkdtempSync(join(root, 'layer-'));
  for (const file of files) {
    mkdirSync(join(directory, file, '..'), { recursive: true });
    writeFileSync(join(directory, file), file);
  }
  return directory;
}

test('directories that a layer does not describe look as below', () => {
  const lower = layer('tmp/x');
  chmodSync(join(lower, 'tmp'), 0o1777);
  const upper = layer('tmp/y', 'own/z');
  adoptImplied({ directory: upper, implied: ['', 'tmp', 'own'], lower: [layer(), lower] });
  assert.equal(lstatSync(join(upper, 'tmp')).mode & 0o7777, 0o1777);
});

test('files below a link of the lower layers go where that leads', () => {
  const lower = layer('usr/bin/sh', 'usr/lib/x');
  chmodSync(join(lower, 'usr/lib'), 0o751);
  symlinkSync('usr/bin', join(lower, 'bin'));
  symlinkSync('/usr/lib', join(lower, 'lib'));
  const upper = layer('bin/tool', 'bin/sub/deep', 'lib/y', 'usr/bin/sub/other');
  adoptImplied({
    directory: upper,
    implied: ['', 'bin', 'bin/sub', 'lib', 'usr', 'usr/bin', 'usr/bin/sub'],
    lower: [lower],
  });
  assert.deepEqual(readdirSync(upper), ['usr']);
  assert.deepEqual(readdirSync(join(upper, 'usr/bin')).toSorted(), ['sub', 'tool']);
  assert.deepEqual(readdirSync(join(upper, 'usr/bin/sub')).toSorted(), ['deep', 'other']);
  assert.equal(lstatSync(join(upper, 'usr/lib')).mode & 0o7777, 0o751);
});
