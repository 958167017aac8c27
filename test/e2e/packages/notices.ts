import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isTestCode } from '../../runner/kinds.ts';
import { projectDirectory, readSources } from '../../tidy/sources.ts';

/** Samples of what the product does not import itself: indirect and nested dependencies, generated code and native code. */
const indirect = ['axios', 'acme-client/node_modules/asn1js', 'agent-base', 'ajv'];
const licenceFiles = [
  'cytoscape/LICENSE',
  'node-forge/LICENSE',
  'reflect-metadata/CopyrightNotice.txt',
  'koffi/vendor/node-addon-api/LICENSE.md',
];

const read = (path: string): string => readFileSync(join(projectDirectory, 'node_modules', path), 'utf8');

/** Checks a package's notices against the imports in the sources, independently of the bundler's list. */
export function expectNotices(notices: string): void {
  const imported = readSources()
    .filter(({ path }) => !isTestCode(path) && !/^deploy\/|\/generate/.test(path))
    .flatMap(({ imports }) => imports)
    .filter(({ isLocal, typeOnly, target }) => !isLocal && !typeOnly && !target.startsWith('node:'))
    .flatMap(({ target }) => /^(@[^/]+\/)?[^/]+/.exec(target)?.[0] ?? []);
  assert.ok(imported.includes('preact'));
  for (const directory of new Set([...imported, ...indirect])) {
    const { name, version } = JSON.parse(read(`${directory}/package.json`)) as { name: string; version: string };
    assert.ok(`\n${notices}`.includes(`\n${name} ${version}\n\n`), `no notice for ${name} ${version}`);
  }
  for (const file of licenceFiles) assert.ok(notices.includes(read(file).trim()), `the text of ${file} is missing`);
  assert.ok(notices.includes('The Compose Specification Authors'));
}
