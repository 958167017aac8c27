import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { command, tsctl } from './command-line.ts';

test('a shell reads back the words of a command line', () => {
  const words = ['', 'a b', "it's", '*.shop.test', '[fd00::1]:80', '$HOME', '~', '=x', 'a\nb', 'me@vm1', 'k=v+1'];
  const script = `tsctl() { printf '%s\\0' "$@"; }; ${tsctl(...words)}`;
  assert.deepEqual(execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1), words);
});

test('only words that need quotes get them', () => {
  assert.equal(
    command('volume', 'move', '/srv/my data', 'me@vm1', 'k=v'),
    "`tsctl volume move '/srv/my data' me@vm1 k=v`",
  );
});
