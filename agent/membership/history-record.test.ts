import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { HistoryRecord } from './history-record.ts';

const welcome = { heartbeatPeriodMs: 1000, clusterId: 'c', busAddresses: [] };
const position = { epoch: 1, timelineId: 'a', version: 5 };

function pathFor(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'ts-history-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return join(directory, 'seen-history.json');
}

function load(path: string, nodeId = 'n'): HistoryRecord {
  const record = new HistoryRecord(path);
  record.load(nodeId);
  return record;
}

test('the position and the ended epochs outlast a restart, but not the membership', async (t) => {
  const path = pathFor(t);
  await load(path).observe({ welcome, position });
  await load(path).observe({ welcome, position: { ...position, epoch: 4 } });
  assert.deepEqual(load(path).seen, { position: { ...position, epoch: 4 }, formerEpochs: [1] });
  assert.equal(load(path, 'rejoined').seen, undefined);
});

test('a message without a new position writes nothing', async (t) => {
  const path = pathFor(t);
  const record = load(path);
  await record.observe({ welcome, position });
  rmSync(path);
  await record.observe({});
  await record.observe({ position });
  assert.deepEqual([existsSync(path), record.seen?.position], [false, position]);
});

test('a node that follows a leader of an earlier release forgets its position', async (t) => {
  const path = pathFor(t);
  await load(path).observe({ welcome, position });
  await load(path).observe({ welcome });
  assert.equal(load(path).seen, undefined);
});
