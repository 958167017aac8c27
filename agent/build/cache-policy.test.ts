import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planPrune } from './cache-policy.ts';
import type { CacheRecord, PrunePolicy } from './types.ts';

function record(id: string, lastUsedMs: number, more: Partial<CacheRecord> = {}): CacheRecord {
  const flags = { inUse: false, shared: false };
  return {
    id,
    type: 'regular',
    description: '',
    bytes: 10,
    createdMs: 0,
    lastUsedMs,
    usageCount: 1,
    ...flags,
    ...more,
  };
}

const records = [
  record('new', 90),
  record('old', 10),
  record('busy', 5, { inUse: true }),
  record('shared', 50, { shared: true }),
];

function pruned(policy: PrunePolicy): string {
  const plan = planPrune(records, { unusedMs: 0, keepShared: true, ...policy }, { nowMs: 100, freeBytes: 100 });
  return plan.map(({ id }) => id).join(' ');
}

test('pruning spares what is in use, shared, recent or filtered out', () => {
  assert.equal(pruned({}), 'old new');
  assert.equal(pruned({ keepShared: false }), 'old shared new');
  assert.equal(pruned({ unusedMs: 20 }), 'old');
  assert.equal(pruned({ matches: ({ id }) => id !== 'old' }), 'new');
});

test('space limits remove the oldest records first, and reserved space wins', () => {
  assert.equal(pruned({ maxUsedBytes: 30 }), '');
  assert.equal(pruned({ maxUsedBytes: 25 }), 'old');
  assert.equal(pruned({ keepBytes: 25 }), 'old');
  assert.equal(pruned({ minFreeBytes: 100 }), '');
  assert.equal(pruned({ minFreeBytes: 105 }), 'old');
  assert.equal(pruned({ minFreeBytes: 999 }), 'old new');
  assert.equal(pruned({ minFreeBytes: 999, keepBytes: 20 }), 'old');
});
