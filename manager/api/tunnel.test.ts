import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { createMemoryStore } from '../store/index.ts';
import { joinTunnel } from './tunnel.ts';

function sideOf(frames: PassThrough) {
  return { [Symbol.asyncIterator]: () => frames[Symbol.asyncIterator](), write: async () => {}, close: () => {} };
}

test('a waiting client gets an error when the agent disappears in mid-response', async () => {
  const store = createMemoryStore();
  await store.update((tx) => void tx.create('NODE', { id: 'n1' }));
  const client = new PassThrough({ objectMode: true });
  client.write({ target: { node: 'n1', address: '' } });
  const agent = sideOf(new PassThrough({ objectMode: true }).end());
  await assert.rejects(
    joinTunnel(store, async () => agent, sideOf(client), new AbortController().signal),
    /lost the connection to node n1/,
  );
});
