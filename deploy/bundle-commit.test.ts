import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { cpSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { sourceCommit } from './bundle-commit.ts';

it('finds the commit of a checkout and of an archive, but not that of an enclosing repository', () => {
  using scratch = mkdtempDisposableSync(join(tmpdir(), 'tallship-commit-'));
  const shell = (script: string): string => execSync(script, { cwd: scratch.path, encoding: 'utf8' });
  cpSync(join(import.meta.dirname, '../.gitattributes'), join(scratch.path, '.gitattributes'));
  shell(`mkdir deploy; echo '$Format:%H$' >deploy/commit; git init -q; git add .`);
  assert.equal(sourceCommit(scratch.path), undefined);

  shell('git -c user.name=test -c user.email=test@example.test commit -qm test');
  const commit = shell('git rev-parse HEAD').slice(0, 7);
  shell('mkdir archive copy; git archive HEAD | tar -x -C archive; cp -r deploy copy');
  assert.equal(sourceCommit(scratch.path), commit);
  assert.equal(sourceCommit(join(scratch.path, 'archive')), commit);
  assert.equal(sourceCommit(join(scratch.path, 'copy')), undefined);

  writeFileSync(join(scratch.path, '.gitattributes'), '');
  assert.equal(sourceCommit(scratch.path), `${commit}-dirty`);
});
