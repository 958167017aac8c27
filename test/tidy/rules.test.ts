import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkImports, checkPurity, findCycles, findFileCycles, unknownComponents } from './rules.ts';
import { findImports } from './sources.ts';
import type { SourceFile } from './sources.ts';

function file(path: string, text: string): SourceFile {
  return { path, text, imports: findImports(path, text) };
}

test('imports are found in all their forms and not in comments', () => {
  const text = `import a, { b } from './a.ts';
import type { C } from '../c.ts';
import {
  d,
} from 'd';
export * from './e.ts';
import './f.ts';
// import g from './g.ts';
const h = await import('./h.ts');
`;
  const found = findImports('cli/x/y.ts', text).map((one) => `${one.typeOnly ? 'type ' : ''}${one.target}`);
  assert.deepEqual(found, ['cli/x/a.ts', 'type cli/c.ts', 'd', 'cli/x/e.ts', 'cli/x/f.ts', 'cli/x/h.ts']);
});

test('programs, layers and siblings keep apart', () => {
  const breaches = (path: string, text: string): number => checkImports(file(path, text)).length;
  assert.equal(breaches('proto/rpc/x.ts', "import { a } from '../../agent/a.ts';"), 1);
  assert.equal(breaches('agent/network/x.ts', "import { a } from '../../proto/base/a.ts';"), 0);
  assert.equal(breaches('agent/network/x.ts', "import { a } from '../host/a.ts';"), 0);
  assert.equal(breaches('agent/host/x.ts', "import { a } from '../network/a.ts';"), 1);
  assert.equal(breaches('agent/runtime/x.ts', "import { a } from '../network/index.ts';"), 1);
  assert.equal(breaches('agent/runtime/x.ts', "import type { A } from '../network/index.ts';"), 0);
  assert.equal(breaches('manager/scheduler/x.ts', "import type { A } from '../allocator/index.ts';"), 1);
  assert.equal(breaches('manager/raft/core/x.ts', "import { a } from '../log.ts';"), 1);
  assert.equal(breaches('manager/main.ts', "import { a } from './api/index.ts';"), 0);
});

test('command directories have layers too, and type imports count', () => {
  const breaches = (path: string, target: string): number =>
    checkImports(file(path, `import type { A } from '${target}';`)).length;
  assert.equal(breaches('cli/commands/stack/x.ts', '../service/a.ts'), 0);
  assert.equal(breaches('cli/commands/service/x.ts', '../stack/a.ts'), 1);
  assert.equal(breaches('cli/commands/service/x.ts', '../container/a.ts'), 1);
  assert.equal(breaches('cli/commands/service/x.ts', '../node.ts'), 1);
  assert.equal(breaches('cli/content/x.ts', '../context.ts'), 0);
  assert.equal(breaches('cli/client/x.ts', '../context.ts'), 1);
});

test('a directory without a layer is reported', () => {
  const known = ['cli/main.ts', 'cli/commands/node.ts', 'cli/client/remote/x.ts', 'manager/raft/core/x.ts'];
  const unknown = ['cli/new/x.ts', 'cli/commands/new/x.ts', 'agent/new/x.ts'];
  assert.deepEqual(unknownComponents([...known, ...unknown]), ['cli/new', 'cli/commands/new', 'agent/new']);
});

test('pure files name no clock, chance or system, except in words', () => {
  assert.deepEqual(checkPurity(file('a/plan.ts', "// the Date of now\nconst text = 'async';")), []);
  assert.equal(checkPurity(file('a/plan.ts', 'const now = Date.now();')).length, 1);
  assert.equal(checkPurity(file('a/plan.ts', "import { join } from 'node:path';")).length, 1);
});

test('a circle of components is named once', () => {
  const files = [
    file('agent/a/x.ts', "import { b } from '../b/x.ts';"),
    file('agent/b/x.ts', "import { a } from '../a/x.ts';"),
    file('agent/c/x.ts', "import type { a } from '../a/x.ts';"),
  ];
  assert.deepEqual(findCycles(files), ['agent/a -> agent/b -> agent/a']);
});

test('a file cycle is found through type imports and re-exports, and a diamond is not a cycle', () => {
  const files = [
    file('agent/a/x.ts', "import { y } from './y.ts';\nimport { z } from './z.ts';"),
    file('agent/a/y.ts', "export * from './z.ts';"),
  ];
  assert.deepEqual(findFileCycles([...files, file('agent/a/z.ts', '')]), []);
  assert.deepEqual(findFileCycles([...files, file('agent/a/z.ts', "import type { X } from './x.ts';")]), [
    'agent/a/x.ts -> agent/a/y.ts -> agent/a/z.ts -> agent/a/x.ts',
  ]);
});
