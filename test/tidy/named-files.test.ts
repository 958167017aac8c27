import assert from 'node:assert/strict';
import { basename, dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { readText } from './manual.ts';
import { listFiles } from './sources.ts';

const files = listFiles();
const sourceName = /(?<=`)(?:\.\.\/)*[\w-][\w./-]*\.(?:tsx?|proto)(?=`)/g;
const fullPath = /(?<=`)(?:agent|cli|deploy|manager|proto|test)\/[\w./-]+(?=`)/g;

const filesByName = Map.groupBy(files, (path) => basename(path));

/** A page may name a file by the end of its path, or relative to the page. */
function exists(name: string, page: string): boolean {
  const candidates = filesByName.get(basename(name)) ?? [];
  return candidates.some((path) => `/${path}`.endsWith(`/${name}`) || path === join(dirname(page), name));
}

test('every source file that a README names exists', () => {
  const missing = files
    .filter((path) => path.endsWith('/README.md'))
    .flatMap((page) =>
      (readText(page).match(sourceName) ?? []).filter((name) => !exists(name, page)).map((name) => `${page}: ${name}`),
    );
  assert.deepEqual(missing, []);
});

test('every path in the contributor guide exists', () => {
  const paths = readText('test/CONTRIBUTING.md').match(fullPath) ?? assert.fail('the guide names no path');
  const missing = paths.filter((name) => !files.some((path) => `${path}/`.startsWith(normalize(`${name}/`))));
  assert.deepEqual(missing, []);
});
