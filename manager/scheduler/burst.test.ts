import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Batch } from '../store/index.ts';
import { Burst, byNode } from './burst.ts';
import type { Decision } from './decision.ts';

function batch(length: number, from = 'NEW'): Batch {
  const event = { kind: 'TASK', object: { status: { state: 'PENDING' } }, previous: { status: { state: from } } };
  return { events: Array.from({ length }, () => event) } as unknown as Batch;
}

describe('Burst', () => {
  it('does not delay a few tasks, or tasks that were pending already', () => {
    const burst = new Burst();
    burst.observe(batch(99), 0);
    burst.observe(batch(500, 'PENDING'), 0);
    assert.equal(burst.waitUntil(0, 500), undefined);
  });

  it('waits until the arrivals pause', () => {
    const burst = new Burst();
    burst.observe(batch(250), 0);
    burst.observe(batch(250), 100);
    assert.equal(burst.waitUntil(100, 500), 300);
    assert.equal(burst.waitUntil(300, 500), undefined);
  });

  it('bounds the wait by the number of nodes, and starts over afterwards', () => {
    const burst = new Burst();
    burst.observe(batch(250), 0);
    assert.equal(burst.waitUntil(0, 3), 12);
    burst.observe(batch(250), 1950);
    assert.equal(burst.waitUntil(1950, 500), 2000);
    assert.equal(burst.waitUntil(2000, 500), undefined);
    burst.observe(batch(250), 2100);
    assert.equal(burst.waitUntil(2100, 500), 2300);
  });

  it('stops waiting when the clock is set back', () => {
    const burst = new Burst();
    burst.observe(batch(250), 60_000);
    assert.equal(burst.waitUntil(1000, 500), undefined);
  });
});

describe('byNode', () => {
  it('groups assignments by node and keeps their order there', () => {
    const decisions = ['a', 'b', 'a', 'b'].map((nodeId, task) => ({ type: 'assign', nodeId, task }));
    assert.deepEqual(
      byNode([...decisions, { type: 'explain', task: 4 }] as unknown as Decision[]).map(({ task }) => task),
      [0, 2, 1, 3, 4],
    );
  });
});
