import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { bundledPackages, noticeOf } from './bundle-licences.ts';

function noticeFrom(files: Readonly<Record<string, string>>): string {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'ts-licence-'));
  writeFileSync(join(directory.path, 'package.json'), '{"name":"a","version":"1.0.0"}');
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory.path, name), text);
  return noticeOf(directory.path);
}

it('finds scoped and nested packages, each once', () => {
  const paths = ['cli/a.ts', 'node_modules/a/1.js', 'node_modules/a/lib/2.js', 'node_modules/a/node_modules/@b/c/1.js'];
  const inputs = Object.fromEntries(paths.map((path) => [path, { bytes: 1, imports: [] }]));
  assert.deepEqual(bundledPackages({ inputs, outputs: {} }, '/p'), [
    '/p/node_modules/a',
    '/p/node_modules/a/node_modules/@b/c',
  ]);
});

it('takes every licence and notice file of a package', () => {
  const files = { 'License.md': 'terms', NOTICE: 'credits', 'license-update.mjs': 'code' };
  assert.equal(noticeFrom(files), 'a 1.0.0\n\nterms\n\ncredits\n');
});

it("falls back to the README's licence section", () => {
  assert.equal(noticeFrom({ 'README.md': 'Usage\n## License\nCopyright A' }), 'a 1.0.0\n\n## License\nCopyright A\n');
});

it('refuses a package that only names its licence', () => {
  assert.throws(() => noticeFrom({ 'README.md': '## License\nMIT' }), /a 1.0.0 has no licence text/);
});
