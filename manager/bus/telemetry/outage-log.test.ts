import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { OutageLog, type OutageLogOptions } from './outage-log.ts';

/** A log in which `b` has reported its path to `c` down from 100 to 190 ms, and has then fallen silent. */
function afterSilence() {
  const records: Uint8Array[] = [];
  const archive = {
    write: (_topic: string, _key: string, _interval: unknown, data: Uint8Array) => records.push(data) > 0,
    async *read() {
      for (const data of records) yield { data: () => data };
    },
  } as unknown as OutageLogOptions['archive'];
  const members = new Set(['a', 'b', 'c']);
  const hostnameOf = (id: string): string | undefined => (members.has(id) ? id : undefined);
  const log = new OutageLog({ archive, hostnameOf, hasTaskOn: () => false, now: () => 0 });
  const observe = (nodeId: string, peerNodeId: string, state: string, sinceMs: number, endMs: number): void => {
    const report = { nodeId, startMs: endMs - 5, endMs, paths: [{ peerNodeId, state, sinceMs }] };
    log.observe(decode('NodeReport', encode('NodeReport', report)));
  };
  const listed = async (): Promise<string[]> => {
    const outages = await log.list({ startMs: 0, endMs: Infinity }, new AbortController().signal);
    return outages.map(({ startMs, endMs }) => `${startMs}-${endMs || 'ongoing'}`);
  };
  observe('b', 'c', 'down', 100, 190);
  log.flush(Infinity);
  return { log, members, observe, listed };
}

test('an outage that nobody measures lasts until one of its hosts sees the path work', async () => {
  for (const [node, peer] of [
    ['b', 'c'],
    ['c', 'b'],
  ] as const) {
    const { observe, listed } = afterSilence();
    observe('a', 'b', 'up', 10, 300);
    observe('c', 'a', 'up', 10, 300);
    assert.deepEqual(await listed(), ['100-ongoing']);
    observe(node, peer, 'up', 400, 410);
    assert.deepEqual(await listed(), ['100-400']);
  }
});

test('an outage stays one outage if a host returns and finds the path still down', async () => {
  const { observe, listed } = afterSilence();
  observe('c', 'b', 'down', 400, 410);
  assert.deepEqual(await listed(), ['100-ongoing']);
});

test('an unmeasured outage ends with its last measurement if one of its hosts is removed', async () => {
  const { log, members, listed } = afterSilence();
  members.delete('c');
  log.flush();
  assert.deepEqual(await listed(), ['100-190']);
});
