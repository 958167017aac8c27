import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { systemClock } from '../../proto/base/index.ts';
import { bounded, checkDamaged, collect, damage, edits } from '../../proto/testing/damage.ts';
import { LineSplitter } from './format.ts';
import { readLines } from './lines.ts';
import { readRecords } from './read.ts';
import { currentName, segmentName } from './segments.ts';

const record = (text: string): string => `2026-01-02T03:04:05.123456789+00:00 ${text}\n`;
const sample = ['stdout P a', 'stderr F b', 'stdout F c'].map(record).join('');
let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'ts-damaged-log-'));
  writeFileSync(join(directory, currentName), record('stdout F last'));
});
afterEach(() => rmSync(directory, { recursive: true }));

async function tail(): Promise<string> {
  const records = await collect(readRecords(directory, undefined, { tail: 100 }));
  return Buffer.concat(records.map(({ data }) => data)).toString();
}

test('a damaged segment yields only valid times, and hides no later line', async () => {
  await checkDamaged(edits([' ', '9', 'P']), async (list) => {
    writeFileSync(join(directory, segmentName(1)), damage(sample, list));
    const start = { position: '', atMs: 0, stdout: '', stderr: '' };
    const batches = await collect(readLines(directory, undefined, start, new AbortController().signal, systemClock));
    const lines = batches.flatMap(({ records }) => records);
    assert.ok(lines.every(({ atMs }) => Number.isFinite(atMs)));
    assert.ok(lines.some(({ line }) => String(line).endsWith('last')));
  });
});

test('a damaged compressed segment is reported in the log, which continues', async () => {
  await checkDamaged(edits(), async (list) => {
    writeFileSync(join(directory, `${segmentName(1)}.gz`), damage(gzipSync(sample), list));
    assert.match(await tail(), /(^ab\nc|0000000001\.log\.gz is damaged.*)\nlast\n$/);
  });
});

test('a long hole in a segment is skipped without being held in memory', async () => {
  truncateSync(join(directory, currentName), 20 << 20);
  appendFileSync(join(directory, currentName), `\n${record('stdout F after')}`);
  assert.equal(await bounded(tail), 'last\nafter\n');
  assert.equal(new LineSplitter().split(Buffer.alloc(5 << 20)).toArray().length, 1);
});
