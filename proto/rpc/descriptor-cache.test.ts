import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, readdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readCachedDescriptors } from './descriptor-cache.ts';

test('descriptors come from the cache until a .proto file changes, and survive a damaged or missing cache', () => {
  using work = mkdtempDisposableSync(join(tmpdir(), 'ts-descriptors-'));
  const cache = join(work.path, 'cache');
  const names = (): string[] => Object.keys(readCachedDescriptors(work.path, cache));
  const define = (name: string): void =>
    writeFileSync(join(work.path, 'tallship/v1/a.proto'), `syntax = "proto3"; package tallship.v1; message ${name} {}`);
  mkdirSync(join(work.path, 'tallship/v1'), { recursive: true });
  define('First');
  assert.deepEqual(names(), ['First']);

  mkdirSync(cache);
  assert.deepEqual(names(), ['First']);
  const file = join(cache, readdirSync(cache)[0] ?? assert.fail('nothing was cached'));
  writeFileSync(file, '{"Cached');
  assert.deepEqual(names(), ['First']);
  writeFileSync(file, '{"Cached":""}');
  assert.deepEqual(names(), ['Cached']);

  define('Other');
  assert.deepEqual(names(), ['Other']);
});
