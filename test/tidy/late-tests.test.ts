import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readSources } from './sources.ts';
import { lineOf, nodesOf, parse } from './syntax.ts';

/** The lines with a top-level `await` after the first test. `--test-force-exit` can end the process there, and report a success. */
function lateAwaits(text: string): number[] {
  const nodes = nodesOf(parse('a.ts', text), ({ type }) => type.includes('Function'));
  const first = nodes.find(
    (node) =>
      node.type === 'CallExpression' &&
      node.callee.type === 'Identifier' &&
      ['test', 'it', 'describe'].includes(node.callee.name),
  );
  if (first === undefined) return [];
  // A loop that defines tests also repeats the code before them.
  const loop = nodes.find(({ type, start, end }) => type.startsWith('For') && start < first.start && end >= first.end);
  const from = loop?.type === 'ForOfStatement' ? loop.body.start : (loop?.start ?? first.end);
  return nodes
    .filter(({ type, start }) => type === 'AwaitExpression' && start >= from)
    .map((node) => lineOf(node, text));
}

test('a test file awaits nothing at its top level once it has defined a test', () => {
  const files = readSources().filter(({ path, text }) => path.endsWith('.test.ts') && text.includes('await '));
  assert.deepEqual(
    files.flatMap(({ path, text }) => lateAwaits(text).map((line) => `${path}:${line}`)),
    [],
  );
});

test('the rule finds a late await, also in a loop, and ignores the others', () => {
  assert.deepEqual(lateAwaits("it('a', f);\nawait load();"), [2]);
  assert.deepEqual(lateAwaits('for (const a of all) {\nawait load(a);\nit(a, f); }'), [2]);
  assert.deepEqual(lateAwaits('for (const a of await load()) it(a, async () => await f());'), []);
});
