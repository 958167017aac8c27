import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeInput } from '../proto/gen/tallship/v1/Node.ts';
import { decode, encode } from '../proto/rpc/index.ts';
import { removeReplaced, replaces } from './rejoin-cleanup.ts';
import { createMemoryStore } from './store/index.ts';

const hourMs = 3600_000;

function isReplaced(old: NodeInput, node: NodeInput = {}): boolean {
  const description = { storage: { formerNodeIds: ['old'] } };
  const status = { state: 'READY', address: '10.0.0.2' } as const;
  return replaces(
    decode('Node', encode('Node', { id: 'new', createdAtMs: hourMs, description, status, ...node })),
    decode('Node', encode('Node', { id: 'old', status: { state: 'DOWN', address: '10.0.0.1' }, ...old })),
  );
}

test('a rejoined host replaces its old node, whether or not the leader heard it leave', () => {
  assert.ok(isReplaced({}));
  assert.ok(isReplaced({ status: { state: 'DOWN', message: 'it has left the cluster' } }, { description: {} }));
  assert.ok(isReplaced({ updatedAtMs: 2 * hourMs, status: { state: 'DOWN', address: '10.0.0.2' } }));
});

test('a namesake or a clone replaces nothing', () => {
  assert.ok(!isReplaced({}, { description: {} }));
  assert.ok(!isReplaced({ status: { state: 'READY' } }));
  assert.ok(!isReplaced({ updatedAtMs: 2 * hourMs }));
});

test('only a manager replaces a manager that did not report leaving', () => {
  const manager = { spec: { role: 'MANAGER' } } as const;
  assert.ok(!isReplaced(manager));
  assert.ok(isReplaced(manager, manager));
});

test('a rejoined host keeps its labels, and a namesake gets none', async () => {
  for (const [formerId, labels] of [
    ['old', { disk: 'ssd', zone: 'b' }],
    ['other', { zone: 'b' }],
  ] as const) {
    const store = createMemoryStore();
    await store.update((tx) => {
      tx.create('NODE', {
        id: 'old',
        spec: { labels: { disk: 'ssd', zone: 'a' } },
        description: { hostname: 'h1' },
        status: { state: 'DOWN', message: 'it has left the cluster' },
      });
      tx.create('NODE', {
        id: 'new',
        spec: { labels: { zone: 'b' } },
        description: { hostname: 'h1', storage: { formerNodeIds: [formerId] } },
        status: { state: 'READY' },
      });
    });
    await store.update((tx) => removeReplaced(tx, tx.get('NODE', 'old') ?? assert.fail()));
    const nodes = store.view().list('NODE');
    assert.deepEqual(
      nodes.map(({ spec }) => spec.labels),
      [labels],
    );
  }
});
