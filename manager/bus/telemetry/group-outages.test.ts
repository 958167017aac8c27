import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { groupOutages } from './group-outages.ts';

/** Each record is `node peer start end`, in seconds. */
function group(...records: string[]): string[] {
  const failures = records.map((record) => {
    const [nodeId = '', peerNodeId = '', start, end] = record.split(' ');
    const interval = { startMs: Number(start) * 1000, endMs: Number(end) * 1000 };
    const outage = { ...interval, state: 'down', paths: [{ nodeId, peerNodeId }] };
    return decode('NetworkOutage', encode('NetworkOutage', outage));
  });
  return groupOutages(failures).map(({ startMs, endMs, paths }) => {
    const parts = paths.map((path) => `${path.nodeId}${path.peerNodeId} ${path.startMs / 1000}-${path.endMs / 1000}`);
    return `${startMs / 1000}-${endMs / 1000}: ${parts.join(', ')}`;
  });
}

test('paths that fail or recover at different times are separate outages', () => {
  assert.deepEqual(group('a b 100 130', 'a c 105 7305', 'a d 3700 3730'), [
    '100-130: ab 100-130',
    '105-7305: ac 105-7305',
    '3700-3730: ad 3700-3730',
  ]);
  assert.deepEqual(group('a b 100 0', 'a c 101 0', 'a d 102 130', 'a e 3700 0'), [
    '100-0: ab 100-0, ac 101-0',
    '102-130: ad 102-130',
    '3700-0: ae 3700-0',
  ]);
});

test("a node's paths that fail together are one outage, in which each keeps its own times", () => {
  assert.deepEqual(group('a b 100 160', 'b a 101 200', 'c a 110 203', 'd a 120 198', 'c e 112 200'), [
    '100-203: ab 100-200, ca 110-203, da 120-198',
    '112-200: ce 112-200',
  ]);
  assert.deepEqual(group('b a 100 0', 'c a 110 0', 'd a 120 0'), ['100-0: ba 100-0, ca 110-0, da 120-0']);
});

test('a path that fails twice has two outages', () => {
  assert.deepEqual(group('a b 100 103', 'a b 106 109'), ['100-103: ab 100-103', '106-109: ab 106-109']);
});
