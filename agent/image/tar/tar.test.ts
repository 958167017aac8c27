import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, ftruncateSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { TarEntry } from './entry.ts';
import { TarReader } from './reader.ts';
import { archiveEnd, entryHeader, fileEntry, makeEntry, padding } from './writer.ts';

const directory = mkdtempSync(join(tmpdir(), 'tar-test-'));
after(() => rmSync(directory, { recursive: true, force: true }));

interface Read {
  readonly entry: TarEntry;
  readonly content: Buffer;
}

function read(archive: Buffer, chunkSize = archive.length): Read[] {
  const result: Read[] = [];
  const reader = new TarReader({
    entry: (entry) => result.push({ entry, content: Buffer.alloc(entry.size) }),
    data: (chunk, position) => void chunk.copy(result.at(-1)?.content ?? chunk, position),
    end: () => undefined,
  });
  for (let offset = 0; offset < archive.length; offset += chunkSize) {
    reader.write(archive.subarray(offset, offset + chunkSize));
  }
  reader.finish();
  return result;
}

test('reads back what the writer wrote, in chunks of any size', () => {
  const long = `${'long-folder-name/'.repeat(20)}file`;
  const capability = Buffer.from([1, 0, 0, 2, 0, 10, 0, 0, 0, 0, 0, 0, 0xff, 0x0a, 0, 0]);
  const entries = [
    makeEntry({ path: 'dir/', type: 'directory', mode: 0o1777, mtime: 1_700_000_000 }),
    makeEntry({ path: 'dir/\xe9', type: 'symlink', linkPath: `../${long}` }),
    makeEntry({
      path: long,
      mode: 0o4755,
      uid: 3_000_000,
      gid: 70_000,
      attributes: new Map([['security.capability', capability]]),
    }),
    makeEntry({ path: 'null', type: 'character', deviceMajor: 1, deviceMinor: 3 }),
    makeEntry({ path: 'hard', type: 'hardlink', linkPath: long }),
  ];
  const content = Buffer.from('hello\n'.repeat(300));
  const archive = Buffer.concat([...entries.map(entryHeader), fileEntry('text', content), archiveEnd()]);
  for (const size of [archive.length, 1, 511, 513, 1000]) {
    const found = read(archive, size);
    assert.deepEqual(
      found.slice(0, -1).map(({ entry }) => entry),
      entries,
    );
    assert.deepEqual(found.at(-1)?.content, content);
  }
});

test('reads every format that GNU tar writes, sparse files among them', () => {
  const source = join(directory, 'source');
  mkdirSync(source);
  const name = `${'n'.repeat(120)}`;
  writeFileSync(join(source, name), 'named at length');
  const file = openSync(join(source, 'sparse'), 'w');
  for (let index = 0; index < 30; index++) writeSync(file, `data ${index}`, index * 100_000);
  ftruncateSync(file, 5_000_000);
  closeSync(file);
  const formats = [
    ['--format=gnu'],
    ['--format=posix', '--sparse-version=0.0'],
    ['--format=posix', '--sparse-version=0.1'],
    ['--format=posix', '--sparse-version=1.0'],
  ];
  for (const format of formats) {
    const args = ['--sparse', ...format, '-C', source, '-cf', '-', 'sparse', name];
    const found = read(execFileSync('tar', args, { maxBuffer: 1 << 26 }), 7000);
    const sparse = found.find(({ entry }) => entry.path === 'sparse');
    assert.equal(sparse?.entry.size, 5_000_000, format.join(' '));
    assert.ok((sparse?.entry.ranges?.length ?? 0) >= 30, format.join(' '));
    assert.equal(sparse?.content.toString('latin1', 2_900_000, 2_900_007), 'data 29');
    assert.equal(found.find(({ entry }) => entry.path === name)?.content.toString(), 'named at length');
  }
});

test('GNU tar reads what the writer wrote', () => {
  const archive = join(directory, 'written.tar');
  const long = 'x'.repeat(150);
  writeFileSync(
    archive,
    Buffer.concat([fileEntry('a', Buffer.from('one')), fileEntry(long, Buffer.from('two')), archiveEnd()]),
  );
  assert.equal(execFileSync('tar', ['-tf', archive]).toString(), `a\n${long}\n`);
  assert.equal(execFileSync('tar', ['-xOf', archive]).toString(), 'onetwo');
});

test('refuses damaged archives', () => {
  const whole = Buffer.concat([fileEntry('a', Buffer.alloc(2000, 1)), archiveEnd()]);
  assert.throws(() => read(whole.subarray(0, 1500)), /is truncated/);
  assert.throws(() => read(whole.subarray(0, 300)), /is truncated/);
  const changed = Buffer.from(whole);
  changed.write('b', 0);
  assert.throws(() => read(changed), /wrong checksum/);
  const huge = Buffer.from(entryHeader(makeEntry({ path: 'x', size: 1000 })));
  assert.throws(() => read(Buffer.concat([huge, padding(1)])), /is truncated/);
});
