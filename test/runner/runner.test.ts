import assert from 'node:assert/strict';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { runResult, type RunResult } from '../../deploy/lab/run.ts';
import { findImports, listFiles, projectDirectory, readSources } from '../tidy/sources.ts';
import { kindOf, type Sources } from './kinds.ts';
import { affectedJobs, allJobs, groupOf, labsOfGate, mainClusterTest, selects, shortSimulation } from './select.ts';

function sourcesOf(files: Readonly<Record<string, string>>): Sources {
  return new Map(Object.entries(files).map(([path, text]) => [path, { path, text, imports: findImports(path, text) }]));
}

describe('the kind of a test file', () => {
  const others = {
    'agent/native.ts': "import koffi from 'koffi';",
    'agent/testing/hooks.ts': 'afterEach(reset);',
    'agent/testing/spawn.ts': "import { spawn } from 'node:child_process';",
  };
  for (const [text, kind] of [
    ["before(start);\nit('a', async () => {\n  await process.env['SEED'];\n});", 'pure'],
    ["import type { A } from './native.ts';", 'pure'],
    ["import { a } from './native.ts';", 'unit'],
    ["process.env['TZ'] = 'UTC';", 'unit'],
    ["process.env['TZ'] ??= 'UTC';", 'unit'],
    ["delete process.env['TZ'];", 'unit'],
    ['t.mock.timers.enable();', 'unit'],
    ['const a = await load();', 'unit'],
    ["import protobuf from 'protobufjs';", 'unit'],
    ['server.listen(0);', 'unit'],
    ["import './testing/hooks.ts';", 'unit'],
    ["import './testing/spawn.ts';", 'integration'],
  ] as const) {
    it(`is ${kind} with ${JSON.stringify(text)}`, () => {
      assert.equal(kindOf('agent/a.test.ts', sourcesOf({ ...others, 'agent/a.test.ts': text })), kind);
    });
  }

  it('must be declared for a new directory of tests', () => {
    assert.throws(() => kindOf('test/new/a.test.ts', new Map()), /has no kind/);
  });
});

describe('the selection', () => {
  const sources = sourcesOf({
    'cli/a.ts': '',
    'cli/b.ts': "import './a.ts';",
    'cli/b.test.ts': "import './b.ts';",
    'agent/c.test.ts': "read('../deploy/agent.yaml');",
    'test/e2e/helper.ts': "import '../../cli/a.ts';",
    'test/e2e/d.test.ts': "import './helper.ts';",
    [mainClusterTest]: '',
  });
  const jobs = allJobs(sources);

  for (const [changed, expected] of [
    ['cli/a.ts', ['cli/b.test.ts', mainClusterTest]],
    ['test/e2e/helper.ts', ['test/e2e/d.test.ts']],
    ['deploy/agent.yaml', ['agent/c.test.ts', mainClusterTest]],
    ['cli/testing/fixture.json', ['cli/b.test.ts']],
    ['proto/a.proto', ['agent/c.test.ts', 'cli/b.test.ts', mainClusterTest]],
    ['cli/README.md', []],
  ] as const) {
    it(`follows a change to ${changed}`, () => {
      const names = affectedJobs([changed], jobs, sources).map(({ name }) => name);
      assert.deepEqual(names, ['format', 'types', 'lint', ...expected]);
    });
  }

  it('takes kinds, files and directories', () => {
    const names = (word: string): string[] => jobs.filter((job) => selects(word, job)).map(({ name }) => name);
    assert.deepEqual(names('unit'), ['agent/c.test.ts', 'cli/b.test.ts']);
    assert.deepEqual(names('e2e'), ['test/e2e/d.test.ts', mainClusterTest]);
    assert.deepEqual(names('cli/b.test.ts'), ['cli/b.test.ts']);
    assert.deepEqual(names('cl'), []);
  });
});

describe("the project's tests", () => {
  const jobs = allJobs(new Map(readSources().map((file) => [file.path, file])));
  const names = (word: string): string[] => jobs.filter((job) => selects(word, job)).map(({ name }) => name);
  const files = listFiles().filter((path) => path.endsWith('.test.ts'));

  it('are all in the full suite, which contains the gate, which contains the quick run', () => {
    assert.deepEqual(new Set(files).difference(new Set(names('full'))), new Set());
    assert.ok(new Set(names('quick')).isSubsetOf(new Set(names('gate'))));
    assert.ok(names('quick').includes(mainClusterTest) && names('quick').some((path) => shortSimulation.test(path)));
  });

  it('are in the gate, unless they need hosts or another kernel, or continue a sweep that the gate samples', () => {
    const gate = new Set(names('gate'));
    const others = files.filter((path) => !gate.has(path) && !/^test\/(e2e|compat|apps|firewalls|guest)\//.test(path));
    const unsampled = others.filter((path) => !path.startsWith('test/sim/') || !gate.has(path.replace('.full.', '.')));
    assert.deepEqual(unsampled, []);
    for (const [need, labs] of Object.entries(labsOfGate)) for (const lab of labs) assert.ok(gate.has(lab), need);
  });

  it('include those of agent/network again, on the kernels of Debian 12 and 13', () => {
    const pure = new Set(names('pure'));
    const others = names('agent/network').filter((path) => !pure.has(path));
    for (const name of ['policy/policies', 'policy/support', 'multicast/multicast', 'ports/ranges'])
      assert.ok(others.includes(`agent/network/${name}.test.ts`), name);
    assert.deepEqual(
      names('vm'),
      [12, 13].flatMap((release) => others.map((path) => `vm/${release}/${path}`)),
    );
  });

  it('are each in one group, and the groups of the gate hold nothing else', async () => {
    for (const word of ['gate', 'full']) {
      const { stdout } = await runResult(join(projectDirectory, 'test/run'), ['--groups', word], {
        timeoutMs: 600_000,
      });
      assert.deepEqual(stdout.trim().split('\n').flatMap(names).sort(), names(word).sort());
    }
    assert.equal(groupOf({ kind: 'sim', name: 'test/sim/new.test.ts' }), 'gate-sim');
  });
});

it('a test file that is forced to exit delivers all its results to a slow reader', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'tallship-output-'));
  const file = join(directory.path, 'a.mjs');
  writeFileSync(
    file,
    "import { it } from 'node:test'; for (let n = 1; n <= 100; n++) it(`${n}:`.padEnd(900, 'x'), () => {});",
  );
  const script =
    '"$0" --import ./test/runner/blocking-output.ts --test-reporter=spec --test-force-exit "$1" | (sleep 2; cat)';
  const env = { PATH: process.env['PATH'] ?? '' };
  const { stdout } = await runResult('bash', ['-c', script, process.execPath, file], { cwd: projectDirectory, env });
  assert.match(stdout, /^ℹ pass 100$/m);
});

describe('files that share a process', () => {
  async function summaryOf(...files: string[]): Promise<RunResult> {
    using logs = mkdtempDisposableSync(join(tmpdir(), 'tallship-shared-'));
    const imports = `import { beforeEach, describe, it } from 'node:test';
      import { skipUnless } from '${projectDirectory}/proto/testing/requirements.ts';`;
    for (const [index, text] of files.entries()) writeFileSync(join(logs.path, `${index}.mjs`), imports + text);
    const script = `source test/runner/report.sh
      "$0" --test-reporter=spec --test-force-exit test/runner/shared-process.ts $logs/*.mjs >$logs/a.log
      record a $? 0; summarize`;
    const env = { logs: logs.path, CI: 'true', PATH: process.env['PATH'] ?? '' };
    return await runResult('bash', ['-c', script, process.execPath], { cwd: projectDirectory, env });
  }
  const passing = "it('passes', () => new Promise((resolve) => setTimeout(resolve, 20)));";

  it('keep their hooks to themselves', async () => {
    const { code, stdout } = await summaryOf(`beforeEach(() => { throw new Error(); }); ${passing}`, passing, passing);
    assert.match(stdout, /\n2 passed, 1 failed\n$/);
    assert.equal(code, 1);
  });

  it('fail the run if one cannot be loaded', async () => {
    const { code, stdout } = await summaryOf("throw new Error('broken file');", passing);
    assert.match(stdout, /broken file.*\n1 passed, 1 failed\n$/s);
    assert.equal(code, 1);
  });

  it('pass and list what they skipped, even with CI set', async () => {
    const { code, stdout } = await summaryOf(
      "describe('b', { skip: skipUnless(false, 'needs c') }, () => {});",
      passing,
    );
    assert.match(stdout, /--- skipped\n {2}a: b .*needs c\n.*\n1 passed, 0 failed\n$/s);
    assert.equal(code, 0);
  });
});
