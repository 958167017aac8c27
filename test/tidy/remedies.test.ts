/** Every kind of entry and every kind of remedy needs a test that causes the fault and types the command. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemKinds, riskKinds } from '../../manager/health/kinds.ts';
import { remedyKinds } from '../../proto/model/health/remedy.ts';
import { readSources, type SourceFile } from './sources.ts';
import { nameOf, nodesOf, parse, type Node } from './syntax.ts';

/** The tests that run the whole product, and cannot reach its store. */
const outsideTest = /^test\/(e2e|sim\/incidents)\/.*\.test\.ts$/;
const followers = new Set(['followRemedy', 'followWay', 'followAlert']);

interface TestedRemedy {
  readonly kind: string | undefined;
  readonly remedy: string | undefined;
}

function textOf(node: Node | undefined): string | undefined {
  return node?.type === 'Literal' && typeof node.value === 'string' ? node.value : undefined;
}

function isDisabled(node: Node): boolean {
  return node.type === 'CallExpression' && ['skip', 'todo'].includes(nameOf(node.callee));
}

/** The calls of `test/remedies/follow-remedy.ts` in a test file. */
function testedRemediesIn({ path, text }: Pick<SourceFile, 'path' | 'text'>): TestedRemedy[] {
  if (!outsideTest.test(path) || !text.includes('/follow-remedy.ts')) return [];
  return nodesOf(parse(path, text), isDisabled).flatMap((node) =>
    node.type === 'CallExpression' && followers.has(nameOf(node.callee))
      ? { kind: textOf(node.arguments[1]), remedy: textOf(node.arguments[2]) }
      : [],
  );
}

const testedRemedies = readSources().flatMap(testedRemediesIn);

function untested(field: keyof TestedRemedy, table: object): string[] {
  return Object.keys(table).filter((name) => !testedRemedies.some((one) => one[field] === name));
}

test('every kind of problem and risk has a test that causes it', () => {
  assert.deepEqual(untested('kind', { ...problemKinds, ...riskKinds }), []);
});

test('every kind of remedy has a test that types it', () => {
  assert.deepEqual(untested('remedy', remedyKinds), []);
});

test('a call counts only if it runs, in a test that cannot plant a record', () => {
  const call = "followRemedy(cluster, 'node-down', 'node ps', { ends: true })";
  const found = (body: string, path = 'test/sim/incidents/a.test.ts'): TestedRemedy[] =>
    testedRemediesIn({ path, text: `import { followRemedy } from '../../remedies/follow-remedy.ts';\n${body}` });
  assert.deepEqual(found(`test('a', () => ${call});`), [{ kind: 'node-down', remedy: 'node ps' }]);
  assert.deepEqual(found(`test('a', () => ${call});`, 'test/sim/control-plane/a.test.ts'), []);
  assert.deepEqual(found(`test.skip('a', () => ${call});`), []);
  assert.deepEqual(found(`// ${call}`), []);
});
