import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { lineBytesMax, readLines } from './lines.ts';
import { LiveLog } from './live-log.ts';
import { compressSegment, deleteSegment, reserveNumber, segmentName } from './segments.ts';
import type { LineBatch } from './types.ts';

const root = mkdtempSync(join(tmpdir(), 'ts-lines-'));
after(() => rmSync(root, { recursive: true }));
const beginning = { position: '', atMs: 0, stdout: '', stderr: '' };

/** One file per argument, of records such as `stdout F text`. The clock's seconds are the file's number. */
function writeLog(...files: string[][]): string {
  const directory = mkdtempSync(join(root, 'log-'));
  files.forEach((records, index) => {
    const text = records.map((record) => `1970-01-01T00:00:0${index + 1}.000000000+00:00 ${record}\n`).join('');
    writeFileSync(join(directory, index === files.length - 1 ? 'current.log' : segmentName(index + 1)), text);
  });
  return directory;
}

async function read(directory: string, cursor = beginning): Promise<LineBatch[]> {
  const batches: LineBatch[] = [];
  for await (const batch of readLines(directory, undefined, cursor, new AbortController().signal, systemClock))
    batches.push(batch);
  return batches;
}

const textOf = (batches: LineBatch[]): string[] =>
  batches.flatMap(({ records }) => records.map(({ gap, line }) => (gap ? 'GAP' : line.toString())));

test('joins pieces across streams and files, and resumes after any batch with exactly the rest', async () => {
  const directory = writeLog(
    ['stdout F one', 'stdout P t', 'stderr F bad', 'stderr P wor'],
    ['stdout P w', 'stdout F o', 'stdout F ', 'stdout P thr'],
    ['stderr F se', 'stdout F ee'],
    ['stderr P last', 'stdout F four', 'stdout P end'],
  );
  await compressSegment(directory, 2);
  const batches = await read(directory);
  assert.deepEqual(textOf(batches), ['one', 'bad', 'two', '', 'worse', 'three', 'four', 'end', 'last']);
  for (const [index, { end }] of batches.entries())
    assert.deepEqual(await read(directory, end), batches.slice(index + 1));
});

test('splits only lines beyond the limit', async () => {
  const pieces = Array.from({ length: lineBytesMax / 8192 }, () => `stdout P ${'x'.repeat(8192)}`);
  const lines = textOf(await read(writeLog([...pieces, 'stdout F ', ...pieces, 'stdout P y', 'stdout F z'])));
  assert.deepEqual(
    lines.map(({ length }) => length),
    [lineBytesMax, lineBytesMax + 1, 1],
  );
});

test('reports files that were rotated away unsent, once', async () => {
  const directory = writeLog(['stdout F a'], ['stdout F b'], ['stdout F c']);
  const [first] = await read(directory);
  await reserveNumber(directory, 2);
  await deleteSegment(directory, 2);
  assert.deepEqual(textOf(await read(directory)), ['a', 'GAP', 'c']);
  await deleteSegment(directory, 1);
  const rest = await read(directory, first?.end);
  assert.deepEqual(textOf(rest), ['GAP', 'c']);
  assert.deepEqual(await read(directory, rest.at(-1)?.end), []);
});

test('continues by time after an agent that recorded no positions', async () => {
  const directory = writeLog(['stdout F sent'], ['stdout F unsent']);
  assert.deepEqual(textOf(await read(directory, { ...beginning, atMs: 1000 })), ['unsent']);
});

test('a live log has output from its first byte, even in a rotated file, and none if it ends empty', async () => {
  const { signal } = new AbortController();
  const retention = { bytesMax: Infinity, filesMax: 1, compress: false };
  const open = (directory: string): Promise<LiveLog> =>
    LiveLog.open({ directory, controlPath: '', retention, clock: systemClock, onError: assert.ifError });
  const logs = await Promise.all([writeLog([]), writeLog([]), writeLog(['stdout F a'], [])].map(open));
  const answers = logs.map((log) => log.hasOutput(signal));
  writeFileSync(join(logs[1]?.directory ?? '', 'current.log'), 'x');
  await answers[1];
  for (const log of logs) await log.end();
  assert.deepEqual(await Promise.all(answers), [false, true, true]);
});
