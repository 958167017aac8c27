import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import type { Io } from '../base/io.ts';
import { LiveLines } from './live-lines.ts';

const erased = (rows: number): string => `\r\u001B[K${'\u001B[1A\u001B[K'.repeat(rows)}`;

function open(rows: number): { live: LiveLines; read: () => string } {
  const stderr = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: true, columns: 20, rows });
  return { live: new LiveLines({ stderr } as unknown as Io), read: () => String(stderr.read()) };
}

test('a redraw replaces every row of lines that were wrapped or that the terminal has folded', () => {
  const { live, read } = open(24);
  live.show(['web: 0/1 running (pulling example.org/shop/web:1)', 'db: 1/1 running']);
  assert.equal(read(), 'web: 0/1 running\n    (pulling\n    example.org/shop/web:1)\ndb: 1/1 running\n');
  live.show(['web: 1/1 running', 'db: 1/1 running']);
  assert.equal(read(), `${erased(5)}web: 1/1 running\ndb: 1/1 running\n`);
  live.erase();
  assert.equal(read(), erased(2));
});

test('lines that would not fit the screen when wrapped end after a whole word', () => {
  const { live, read } = open(3);
  live.show(['web: 0/1 running (waiting until healthy)', 'db: 1/1 running']);
  assert.equal(read(), 'web: 0/1 running …\ndb: 1/1 running\n');
});
