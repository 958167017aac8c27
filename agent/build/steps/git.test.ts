import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { cloneRepository } from './git.ts';

const scratch = mkdtempSync(join(tmpdir(), 'git-test-'));
const server = createServer(({ url = '' }, response) => {
  const path = join(scratch, url.replace('.git/', '/.git/').replace(/\?.*/, ''));
  response.writeHead(existsSync(path) ? 200 : 404).end(existsSync(path) ? readFileSync(path) : '');
});

function git(directory: string, ...args: string[]): string {
  const options = ['-c', 'user.name=t', '-c', 'user.email=t@example'];
  return execFileSync('git', [...options, ...args], { cwd: directory, encoding: 'utf8' }).trim();
}

function createRepository(name: string, file: string, content: string, submoduleCommit?: string): string {
  git(scratch, 'init', '-q', '-b', 'main', name);
  const directory = join(scratch, name);
  writeFileSync(join(directory, file), content);
  git(directory, 'add', '.');
  if (submoduleCommit !== undefined)
    git(directory, 'update-index', '--add', '--cacheinfo', `160000,${submoduleCommit},theme`);
  git(directory, 'commit', '-qm', 'x');
  git(directory, 'tag', 'v1');
  git(directory, 'update-server-info');
  return git(directory, 'rev-parse', 'HEAD');
}

function clone(suffix: string): Promise<string> {
  const url = `http://user:token@127.0.0.1:${(server.address() as AddressInfo).port}/site.git${suffix}`;
  return cloneRepository({ scratch, signal: new AbortController().signal }, url, {});
}

let commit: string;

before(async () => {
  const theme = createRepository('theme', 'colour', 'blue');
  commit = createRepository('site', '.gitmodules', '[submodule "theme"]\npath = theme\nurl = ../theme.git\n', theme);
  await once(server.listen(0, '127.0.0.1'), 'listening');
});

after(() => {
  server.close();
  rmSync(scratch, { recursive: true, force: true });
});

test('a clone has its submodules and no .git', async () => {
  const files = readdirSync(await clone(''), { recursive: true, encoding: 'utf8' });
  assert.deepEqual(files.toSorted(), ['.gitmodules', 'theme', 'theme/colour']);
});

test('a kept .git has the tag and no credentials', async () => {
  const root = await clone('?tag=v1&keep-git-dir');
  assert.equal(git(root, 'describe', '--tags'), 'v1');
  for (const directory of [root, join(root, 'theme')])
    assert.match(git(directory, 'config', 'remote.origin.url'), /^http:\/\/127/);
});

test('the query selects the commit, the directory and submodules', async () => {
  assert.deepEqual(readdirSync(await clone(`?branch=main&subdir=theme&checksum=${commit.slice(0, 8)}`)), ['colour']);
  assert.deepEqual(readdirSync(await clone('?ref=v1&subdir=theme&submodules=false')), []);
  await assert.rejects(clone('?ref=v1#main'), /ref conflicts/);
  await assert.rejects(clone('?depth=1'), /unexpected query "depth"/);
});
