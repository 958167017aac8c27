import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  checkBackupImports,
  checkDeploymentDataImports,
  checkImports,
  checkPurity,
  findCycles,
  findFileCycles,
  isPure,
  isTest,
  linesMax,
  unknownComponents,
} from './rules.ts';
import { codeOf, listFiles, projectDirectory, readSources, type SourceFile } from './sources.ts';

const sources = readSources();

/** Shows every breach and not only the first. */
function expectNone(breaches: readonly string[]): void {
  assert.equal(breaches.length, 0, `\n${breaches.join('\n')}`);
}

test('programs and components import only lower layers', () => {
  expectNone(sources.flatMap(checkImports));
});

test('backups use deployments only to create and remove stacks', () => {
  expectNone(sources.flatMap(checkBackupImports));
});

test("the rules for a stack's data do not import the engine of deployments", () => {
  expectNone(sources.flatMap(checkDeploymentDataImports));
});

test('every manager, agent and CLI component belongs to a layer', () => {
  expectNone(unknownComponents(sources.map((file) => file.path).filter((path) => !isTest(path))));
});

test('no components import each other in a circle', () => {
  expectNone(findCycles(sources));
});

test('there are no import cycles between files, even through types', () => {
  expectNone(findFileCycles(sources));
});

test('pure files use no clock, randomness, system module or async code', () => {
  expectNone(sources.filter((file) => isPure(file.path)).flatMap(checkPurity));
});

test(`no source is longer than ${linesMax} lines`, () => {
  const long = sources.map((file) => ({ path: file.path, lines: file.text.split('\n').length - 1 }));
  expectNone(long.filter((file) => file.lines > linesMax).map((file) => `${file.path}: ${file.lines} lines`));
});

test('no test is marked as the only one, which would silently leave out the other files of its process', () => {
  const marksOnly = ({ path, text }: SourceFile): boolean =>
    isTest(path) && /\b(?:it|test|describe|suite)\.only\(|\bonly: true/.test(codeOf(text));
  expectNone(sources.filter(marksOnly).map(({ path }) => path));
});

test('zod is imported as a namespace, for tree shaking', () => {
  expectNone(sources.filter(({ text }) => /^import \{[^}]*\bz\b.*'zod'/m.test(text)).map(({ path }) => path));
});

test('the top level of the repository has the expected entries', () => {
  const folders = ['proto', 'manager', 'agent', 'cli', 'deploy', 'test'];
  const files = ['package.json', 'package-lock.json', 'tsconfig.json', 'README.md', 'LICENSE'];
  const names = new Set(listFiles().map((path) => path.split('/')[0] ?? ''));
  expectNone([...names].filter((name) => !name.startsWith('.') && ![...folders, ...files].includes(name)));
});

test('the generated types are fresh', () => {
  execFileSync(process.execPath, [join(projectDirectory, 'proto/generate.ts'), '--check'], { stdio: 'pipe' });
});
