import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { withHeldNotes } from './held-notes.ts';
import { note, noteUnwrapped, print, printMessage, type Io } from './io.ts';
import { hang, screenRows, screenWidth } from './wrap.ts';

async function written(terminal: object, write: (io: Io) => unknown): Promise<string> {
  const stream = Object.assign(new PassThrough({ encoding: 'utf8' }), terminal);
  await write({ stdout: stream, stderr: stream } as unknown as Io);
  return String(stream.read());
}

test('a message breaks only at spaces, and continues indented', () => {
  assert.deepEqual(hang('warning: volumes a,b,c have no backup', 20), [
    'warning: volumes',
    '    a,b,c have no',
    '    backup',
  ]);
  assert.deepEqual(hang('    ~ one two three four', 20), ['    ~ one two three', '      four']);
});

test('a command, a URL or a path moves to a line of its own, however long it is', () => {
  for (const [before, whole] of [
    ['to see why, use', '`tsctl service ps --no-trunc shop_web`,'],
    ['to roll back, run:', 'tsctl service rollback a; tsctl service rollback b'],
    ['  run:', 'ssh vm1 sudo systemctl restart tsagent'],
    ['demote it first:', "tsctl node demote 'a, b' --and-a-long-flag;"],
    ['cannot fetch', 'https://shop.example.org/a,b/c?d=e&f=g'],
    ['cannot read', '"/srv/my shop/a directory/compose.yaml"'],
  ] as const) {
    assert.deepEqual(hang(`${before} ${whole}`, 30), [before, `    ${whole}`]);
  }
  assert.deepEqual(hang('please use `tsctl stack rollback shop 2` now', 30), [
    'please use',
    '`tsctl stack rollback shop 2`',
    '    now',
  ]);
  assert.deepEqual(hang('warning: tsctl ignores DOCKER_HOST', 30), ['warning: tsctl ignores', '    DOCKER_HOST']);
});

test('colours and accents take no columns, and wide characters take two', () => {
  const red = '\u001B[31mone two\u001B[39m';
  assert.deepEqual([red, 'e\u0301', '日本語', '🚢', '✗', 'a\tb'].map(screenWidth), [7, 1, 6, 2, 1, 9]);
  assert.deepEqual(hang(`${red} six ten`, 11), [`${red} six`, '    ten']);
  assert.deepEqual(hang('日本語 日本語', 11), ['日本語', '    日本語']);
  assert.deepEqual(
    ['', 'abcde', 'abcdef', '日本語日本'].map((line) => screenRows(line, 5)),
    [1, 1, 2, 3],
  );
});

test('any message keeps its words, and only a single word exceeds the width', async () => {
  const word = fc.string({ unit: fc.constantFrom('x', '語', ',', '/', '-'), minLength: 1, maxLength: 70, size: 'max' });
  const property = fc.property(fc.array(word, { minLength: 1 }), (words) => {
    const lines = hang(words.join(' '), 80);
    assert.deepEqual(
      lines.flatMap((line) => line.trim().split(' ')),
      words,
    );
    assert.deepEqual(
      lines.filter((line) => screenWidth(line) > 80 && line.trim().includes(' ')),
      [],
    );
  });
  await fc.assert(property, { seed: 1 });
});

test('only messages on a terminal are wrapped', async () => {
  const text = 'word '.repeat(20).trim();
  const wrapped = `${'word '.repeat(16).trim()}\n    word word word word\n`;
  const terminal = { isTTY: true, columns: 80 };
  for (const write of [note, printMessage]) {
    assert.equal(await written(terminal, (io) => write(io, `${text}\n${text}`)), wrapped + wrapped);
    assert.equal(await written({ ...terminal, columns: 0 }, (io) => write(io, text)), wrapped);
    assert.equal(await written({}, (io) => write(io, `${text} `)), `${text} \n`);
  }
  for (const write of [print, noteUnwrapped])
    assert.equal(await written(terminal, (io) => write(io, text)), `${text}\n`);
  const hold = (context: { io: Io }): Promise<void> => withHeldNotes(context, async () => note(context.io, text));
  assert.equal(await written(terminal, (io) => hold({ io })), wrapped);
});
