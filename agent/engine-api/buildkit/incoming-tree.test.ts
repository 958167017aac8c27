import assert from 'node:assert/strict';
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { IncomingTree } from './incoming-tree.ts';
import type { Message } from './messages.ts';

const [directory, link, pipe] = [2 ** 31, 2 ** 27, 2 ** 25];
let folder: string;
let count = 0;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'incoming-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function stat(path: string, changes: Partial<Message<'Stat'>> = {}): Message<'Stat'> {
  return { path, mode: 0o644, uid: 0, gid: 0, size: 4, modTime: 1_600_000_000e9, linkName: '', ...changes };
}

function newTree(): { readonly tree: IncomingTree; readonly root: string } {
  const root = join(folder, String(count++));
  mkdirSync(root);
  return { tree: new IncomingTree(root, join(folder, 'kept')), root };
}

test('makes directories, files and links as the client describes them', () => {
  const { tree, root } = newTree();
  assert.equal(tree.add(0, stat('a', { mode: directory + 0o700 })), false);
  assert.equal(tree.add(1, stat('a/f', { mode: 0o750 + 2 ** 23 })), true);
  assert.equal(tree.add(2, stat('a/g', { linkName: 'a/f' })), false);
  assert.equal(tree.add(3, stat('l', { mode: link + 0o777, linkName: '/etc/passwd' })), false);
  assert.equal(tree.add(4, stat('p', { mode: pipe })), false);
  tree.write(1, Buffer.from('te'));
  tree.write(1, Buffer.from('xt'));
  assert.equal(tree.pending, 1);
  tree.write(1, Buffer.alloc(0));
  assert.equal(tree.pending, 0);
  tree.close();
  assert.deepEqual(readdirSync(root), ['a', 'l']);
  assert.equal(readFileSync(join(root, 'a/g'), 'utf8'), 'text');
  assert.equal(lstatSync(join(root, 'a/f')).mode & 0o7777, 0o4750);
  assert.equal(lstatSync(join(root, 'a')).mtimeMs, 1_600_000_000_000);
});

test('asks only for files that have changed since an earlier build', () => {
  const first = newTree();
  assert.equal(first.tree.add(0, stat('f')), true);
  first.tree.write(0, Buffer.from('text'));
  first.tree.write(0, Buffer.alloc(0));
  const second = newTree();
  assert.equal(second.tree.add(0, stat('f')), false);
  assert.equal(readFileSync(join(second.root, 'f'), 'utf8'), 'text');
  assert.equal(newTree().tree.add(0, stat('f', { modTime: 1 })), true);
  assert.equal(newTree().tree.add(0, stat('f', { size: 5 })), true);
});

test('takes nothing that leads out of the context', () => {
  const { tree } = newTree();
  tree.add(0, stat('out', { mode: link, linkName: folder }));
  tree.add(1, stat('f'));
  for (const path of ['../x', '/x', 'a/../../x', 'out/x', '', '.', 'f/x', 'missing/x', 'a\0b', './x', 'x/'])
    assert.throws(() => tree.add(2, stat(path)), /rejected .* from the client/, path);
  assert.throws(() => tree.add(2, stat('h', { linkName: '../0' })), /rejected .* from the client/);
  assert.throws(() => tree.add(2, stat('out', { mode: directory })), /it was not a directory before/);
  assert.throws(() => tree.write(7, Buffer.from('x')), /unrequested file/);
  tree.close();
  assert.equal(existsSync(join(folder, 'x')), false);
});
