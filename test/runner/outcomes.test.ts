import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { it } from 'node:test';
import { runResult } from '../../deploy/lab/run.ts';

const project = resolve(import.meta.dirname, '../..');
const imports = `import assert from 'node:assert'; import { before, describe, it } from 'node:test';
  import { run, until } from '${project}/deploy/lab/run.ts';
  const wait = () => until('never', () => undefined, { timeoutMs: 1 });`;

const files: readonly (readonly [string, boolean, string])[] = [
  ['a wait that timed out', true, `describe('a', () => it('b', wait))`],
  ['a command that timed out', true, `it('a', () => run('sleep', ['60'], { timeoutMs: 1 }))`],
  ['a test that timed out', true, `it('a', { timeout: 1 }, () => new Promise((done) => setTimeout(done, 500)))`],
  ['a timeout in a hook', true, `describe('a', () => { before(wait); it('b', () => {}) })`],
  [
    'a hook that timed out',
    true,
    `describe('a', () => { before(() => new Promise((done) => setTimeout(done, 500)), { timeout: 1 }); it('b', () => {}) })`,
  ],
  ['a failed assertion', false, `it('a', () => assert.equal(599, 600))`],
  ['a failed assertion beside a timeout', false, `it('a', wait); it('b', () => assert.fail('timed out'))`],
  ['a command that failed', false, `it('a', () => run('false', []))`],
  ['a crash', false, `process.exit(3)`],
];

for (const [name, isRepeated, source] of files) {
  it(`test/run ${isRepeated ? 'repeats' : 'does not repeat'} a file after ${name}`, async (t) => {
    const logs = await mkdtemp(join(tmpdir(), 'tallship-kinds-'));
    t.after(() => rm(logs, { recursive: true }));
    await writeFile(join(logs, 'a.mjs'), imports + source);
    const script = `source test/runner/report.sh
      "$0" --test --test-reporter=./test/runner/outcomes.ts $logs/a.mjs >$logs/a.outcomes && echo passed
      only_timed_out a && echo true || echo false`;
    const env = { logs, PATH: process.env['PATH'] ?? '' };
    const { stdout } = await runResult('bash', ['-c', script, process.execPath], { cwd: project, env });
    assert.equal(stdout, `${isRepeated}\n`);
  });
}
