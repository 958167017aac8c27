import assert from 'node:assert/strict';
import { cpSync, mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, it } from 'node:test';
import { runResult } from '../../deploy/lab/run.ts';
import { findImports, projectDirectory } from '../tidy/sources.ts';
import { Inputs } from './inputs.ts';
import { allJobs } from './select.ts';

describe("the hash of a job's inputs", () => {
  const files: Readonly<Record<string, string>> = {
    'cli/a.ts': '',
    'cli/b.ts': '',
    'cli/a.test.ts': "import './a.ts';",
    'cli/manual.test.ts': "glob('*.md');",
    'cli/page.test.ts': "read('../README.md');",
    'test/e2e/child.ts': "import './helper.ts';",
    'test/e2e/helper.ts': '',
    'test/e2e/c.test.ts': "spawn(join(here, 'child.ts'));",
    'test/e2e/d.test.ts': "read('../compat/fixture.yaml');",
    'test/compat/fixture.yaml': '',
    'test/sim/e.test.ts': '',
    'test/sim/machine/modules/fs.ts': '',
    'proto/a.proto': '',
    'README.md': '',
    'deploy/docs/other.md': '',
  };

  function hashesOf(texts: Readonly<Record<string, string>>, environment = ''): Map<string, string> {
    const code = Object.entries(texts).filter(([path]) => path.endsWith('.ts'));
    const sources = new Map(code.map(([path, text]) => [path, { path, text, imports: findImports(path, text) }]));
    const inputs = new Inputs(sources, new Map(Object.entries(texts)), environment);
    return new Map(allJobs(sources).map((job) => [job.name, inputs.hashOf(job)]));
  }
  const differing = (after: Map<string, string>): string[] =>
    [...hashesOf(files)].filter(([name, hash]) => after.get(name) !== hash).map(([name]) => name);
  const runProduct = ['test/e2e/c.test.ts', 'test/e2e/d.test.ts', 'test/sim/e.test.ts'];

  for (const [changed, expected] of [
    ['cli/a.ts', ['cli/a.test.ts', ...runProduct]],
    ['cli/b.ts', runProduct],
    ['test/e2e/helper.ts', ['test/e2e/c.test.ts']],
    ['test/e2e/d.test.ts', ['test/e2e/d.test.ts']],
    ['test/compat/fixture.yaml', ['test/e2e/d.test.ts']],
    ['test/sim/machine/modules/fs.ts', ['test/sim/e.test.ts']],
    ['README.md', ['cli/manual.test.ts', 'cli/page.test.ts']],
    ['deploy/docs/other.md', ['cli/manual.test.ts']],
    ['proto/a.proto', ['cli/a.test.ts', 'cli/manual.test.ts', 'cli/page.test.ts', ...runProduct]],
  ] as const) {
    it(`follows a change to ${changed}`, () => {
      const after = hashesOf({ ...files, [changed]: `${files[changed]} ` });
      assert.deepEqual(differing(after), ['format', 'types', 'lint', ...expected]);
    });
  }

  it("ignores a source's comments, but not text that only looks like one", () => {
    const hashOf = (text: string): unknown => hashesOf({ ...files, 'cli/a.ts': text }).get('cli/a.test.ts');
    assert.equal(hashOf('a();\n// One.\nb();\n'), hashOf('a();\n/**\n * Twö.\n */\nb();\n'));
    assert.notEqual(hashOf('a(`\n// One.\n`);\n'), hashOf('a(`\n// Two.\n`);\n'));
  });

  it('follows the environment', () => {
    assert.deepEqual(differing(hashesOf(files, 'TALLSHIP_FUZZ_SEED=2')), [...hashesOf(files).keys()]);
  });
});

/** A project that has the real runner and gate, and scripts in place of the installers and the checks. */
function makeProject(root: string): (path: string, text: string) => void {
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text, { mode: 0o755 });
  };
  for (const path of ['.ci/run', 'package.json', 'test/run', 'test/runner', 'test/tidy/sources.ts'])
    cpSync(join(projectDirectory, path), join(root, path), { recursive: true, filter: (one) => !/\.test\./.test(one) });
  for (const path of ['deploy/install-modules', 'deploy/install-packages', 'test/install-programs']) write(path, '');
  for (const name of ['apt-get', 'oxfmt', 'oxlint', 'tsc']) write(`node_modules/.bin/${name}`, '#!/bin/sh\n');
  write('node_modules/.bin/npm', '#!/bin/sh\n[ "$*" = test ] && exec test/run; exec test/run gate\n');
  symlinkSync(process.execPath, join(root, 'node_modules/.bin/node'));
  symlinkSync(join(projectDirectory, 'node_modules/oxc-parser'), join(root, 'node_modules/oxc-parser'));
  return write;
}

/** A test file that prints its name when it runs. */
const testFile = (name: string, body = '', options = '{}'): string =>
  `import { it } from 'node:test'; import * as fs from 'node:fs';
  fs.appendFileSync('dist/ran', '${name} '); it('${name}', ${options}, () => { ${body} });`;

/** Gives the exit code, and the names of the test files that ran. */
async function runIn(root: string, command: string): Promise<string> {
  const script = `mkdir -p dist; : >dist/ran; ${command} >dist/output 2>&1; echo $? $(xargs -n 1 <dist/ran | sort)`;
  const env = { PATH: `${root}/node_modules/.bin:${process.env['PATH']}`, TALLSHIP_TEST_RUN: '' };
  return (await runResult('bash', ['-c', script], { cwd: root, env, timeoutMs: 300_000 })).stdout.trim();
}

describe('a second run', () => {
  it('repeats only what failed, was skipped or changed', async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-passes-'));
    const write = makeProject(root.path);
    write('cli/a.test.ts', testFile('a'));
    write('cli/b.test.ts', testFile('b', 'throw new Error();'));
    write('cli/c.test.ts', testFile('c', '', "{ skip: 'needs d' }"));
    assert.equal(await runIn(root.path, 'test/run cli'), '1 a b c');
    assert.equal(await runIn(root.path, 'test/run cli'), '1 b c');
    write('cli/a.test.ts', testFile('a', 'return;'));
    write('cli/b.test.ts', testFile('b'));
    write('cli/c.test.ts', testFile('c', "fs.appendFileSync('cli/c.test.ts', ' ');"));
    assert.equal(await runIn(root.path, 'test/run cli'), '0 a b c');
    write('cli/c.test.ts', testFile('c', "fs.appendFileSync('cli/c.test.ts', ' ');"));
    assert.equal(await runIn(root.path, 'test/run cli'), '0 c', 'c was edited while it ran');
    assert.equal(await runIn(root.path, 'test/run cli/a.test.ts'), '0');
    assert.equal(await runIn(root.path, 'test/run --fresh cli/a.test.ts'), '0 a');
  });

  it('repeats every file of a process in which an error was thrown outside a test', async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-passes-'));
    const write = makeProject(root.path);
    // The timer of test a throws once test b has created a file, and b waits until that has happened.
    const throwLate =
      "setInterval(() => { if (fs.existsSync('dist/b')) { fs.rmSync('dist/b'); throw new Error(); } });";
    const wait = "return new Promise((done) => setInterval(() => fs.existsSync('dist/b') || done()));";
    write('cli/a.test.ts', testFile('a', throwLate));
    write('cli/b.test.ts', testFile('b', `fs.writeFileSync('dist/b', ''); ${wait}`));
    write('cli/c.test.ts', testFile('c', 'throw new Error();'));
    assert.equal(await runIn(root.path, 'test/run cli'), '1 a b c');
    assert.equal(await runIn(root.path, 'test/run cli'), '1 a b c');
  });
});

describe('test/run', () => {
  it('runs each simulation once when it splits them among processes', async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-split-'));
    const write = makeProject(root.path);
    const names = 'a b c d e f g h i j k l m n o p q';
    write('test/sim/agent/product.ts', '');
    for (const name of names.split(' ')) write(`test/sim/${name}.test.ts`, testFile(name));
    assert.equal(await runIn(root.path, 'test/run sim'), `0 ${names}`);
  });

  it('keeps the failures of a named run when an unnamed one starts meanwhile', async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-concurrent-'));
    const write = makeProject(root.path);
    const otherRun =
      "process.getBuiltinModule('child_process').execSync('env -u NODE_TEST_CONTEXT TALLSHIP_TEST_RUN= test/run cli');";
    write('cli/c.test.ts', testFile('c'));
    write('test/guest/a.test.ts', testFile('a', otherRun));
    write('test/guest/b.test.ts', testFile('b', 'throw new Error();'));
    assert.equal(await runIn(root.path, 'TALLSHIP_TEST_RUN=named test/run guest'), '1 a b c');
  });

  it('removes the lab of a killed file before it starts the next file', async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-killed-'));
    const write = makeProject(root.path);
    const lab = "'/var/tmp/tallship-lab/' + process.env.TALLSHIP_TEST_LAB + '-own'";
    const leaveLab = `fs.mkdirSync(${lab}, { recursive: true }); process.kill(process.pid, 'SIGKILL');`;
    const findLab = `fs.appendFileSync('dist/ran', fs.existsSync(${lab}) ? 'left' : 'removed');`;
    write('deploy/lab/lab', '#!/bin/sh\nrmdir "/var/tmp/tallship-lab/$2"\n');
    write('test/guest/a.test.ts', testFile('a', leaveLab));
    write('test/guest/b.test.ts', testFile('b', findLab));
    assert.equal(await runIn(root.path, 'test/run guest'), '1 a b removed');
  });
});

describe('.ci/run', () => {
  it('starts afresh, runs each file once, and stops at the first stage that fails or skips a test', async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-gate-'));
    const write = makeProject(root.path);
    write('cli/quick.test.ts', testFile('quick'));
    write('test/clouds/guards.test.ts', testFile('gate'));
    assert.equal(await runIn(root.path, 'test/run cli'), '0 quick');
    assert.equal(await runIn(root.path, '.ci/run'), '0 gate quick');
    write('cli/quick.test.ts', testFile('quick', '', "{ skip: 'needs d' }"));
    assert.equal(await runIn(root.path, '.ci/run'), '1 quick');
    write('node_modules/.bin/oxfmt', '#!/bin/sh\nexit 1\n');
    assert.equal(await runIn(root.path, '.ci/run'), '1');
  });

  it('runs one group, and fails if that skips a test or does not exist', async () => {
    using root = mkdtempDisposableSync(join(tmpdir(), 'tallship-group-'));
    const write = makeProject(root.path);
    write('cli/quick.test.ts', testFile('quick'));
    write('test/clouds/guards.test.ts', testFile('gate'));
    write('test/guest/a.test.ts', testFile('guest', '', "{ skip: 'needs d' }"));
    assert.equal(await runIn(root.path, '.ci/run gate-integration'), '0 gate');
    assert.equal(await runIn(root.path, '.ci/run full-guest'), '1 guest');
    assert.equal(await runIn(root.path, '.ci/run gate-nothing'), '1');
  });
});
