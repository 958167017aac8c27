import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { tarOf } from '../image/testing/images.ts';
import { build, context, output, write } from './testing/test-builder.ts';

const mtime = 1_500_000_000;
const archive = tarOf([
  { path: './', type: 'directory', mode: 0o700, uid: 9, gid: 9, mtime },
  { path: './data/', type: 'directory', mode: 0o2750, uid: 70, gid: 71, mtime },
  { path: './data/tool', content: 'x', mode: 0o4711, uid: 72, gid: 73, mtime },
  { path: './data/hard', type: 'hardlink', linkPath: './data/tool', mode: 0o4711, uid: 72, gid: 73, mtime },
  { path: './data/soft', type: 'symlink', linkPath: 'tool', uid: 74, gid: 75, mtime },
  { path: './implied/file', content: 'y', mode: 0o640, uid: 76, gid: 77, mtime },
]);

/** Builds the instruction, and returns the lines that the commands print in the directory `/new/to`. */
async function linesAfter(instruction: string, commands: string): Promise<string[]> {
  writeFileSync(join(context, 'a.tar'), archive);
  await build(`FROM base\n${instruction}\nRUN cd /new/to && ${commands}`);
  return output().trim().split('\n');
}

const showOwners = "stat -c '%n %u:%g %a' .. . data data/tool data/soft implied implied/file";

test("ADD keeps an archive's owners and modes, but not those of its entry ./", async () => {
  assert.deepEqual(await linesAfter('ADD a.tar /new/to', showOwners), [
    '.. 0:0 755',
    '. 0:0 755',
    'data 70:71 2750',
    'data/tool 72:73 4711',
    'data/soft 74:75 777',
    'implied 0:0 755',
    'implied/file 76:77 640',
  ]);
});

test("--chown applies to an archive's entries and to the new destination, and --chmod to neither", async () => {
  assert.deepEqual(await linesAfter('ADD --chown=5:6 --chmod=700 a.tar /new/to', showOwners), [
    '.. 5:6 755',
    '. 5:6 755',
    'data 5:6 2750',
    'data/tool 5:6 4711',
    'data/soft 5:6 777',
    'implied 0:0 755',
    'implied/file 5:6 640',
  ]);
});

test("ADD keeps an archive's links and times", async () => {
  const commands = 'stat -c %Y data data/tool data/soft && stat -c %h data/hard && busybox readlink data/soft';
  assert.deepEqual(await linesAfter('ADD a.tar /new/to', commands), [...Array(3).fill(`${mtime}`), '2', 'tool']);
});

test('ADD leaves an existing destination as it is, and gives a plain file to root', async () => {
  write({ plain: 'z' });
  const steps = 'RUN mkdir -p /new && mkdir -m 1777 /new/to && busybox chown 3:4 /new/to\nADD a.tar plain /new/to/';
  assert.deepEqual(await linesAfter(steps, "stat -c '%u:%g %a' . && stat -c %u:%g plain"), ['3:4 1777', '0:0']);
});
