import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../proto/base/index.ts';
import { LogSpool } from './log-spool.ts';

const dayMs = 24 * 3_600_000;

test("the unsent log of a removed task is given up after a week on the node's clock", async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'ts-spool-'));
  t.after(() => rm(root, { recursive: true }));
  await mkdir(join(root, 'node.service.task.1'));
  await writeFile(join(root, 'node.service.task.1/current.log'), 'line\n');
  const spool = new LogSpool(root, 'node', systemClock);
  await spool.load();
  assert.deepEqual(
    [-30, 6, 8].map((days) => spool.overflow(systemClock.now() + days * dayMs)),
    [[], [], ['task']],
  );
});
