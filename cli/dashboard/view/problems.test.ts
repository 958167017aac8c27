import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Host, Problem } from '../api.ts';
import { badgesOf, withContact } from './problems.ts';

function problem(kind: string, fields: Partial<Problem> = {}): Problem {
  const text = { object: '', title: '', cause: '', command: '' };
  return { id: kind, kind, ...text, health: 'degraded', sinceMs: 0, serviceIds: [], nodeIds: [], ...fields };
}

test('the badge of the map counts every problem, and those of the links and the hosts count only their own', () => {
  const others = [problem('crash-loop', { serviceIds: ['web'] }), problem('backup-failed')];
  const disk = problem('disk-low', { nodeIds: ['a'], health: 'failed' });
  const { map, links, hosts } = badgesOf([...others, disk]);
  assert.deepEqual([map?.text, map?.health, links, hosts?.title], ['3', 'failed', undefined, '1 host problem']);
  assert.equal(badgesOf([disk, problem('link-down', { nodeIds: ['a', 'b'] })]).links?.title, '1 link problem');
  assert.deepEqual(badgesOf([]), {});
});

test('without a quorum, a host has no contact only if the list names it', () => {
  const loss = [problem('quorum-lost', { nodeIds: ['lost'] })];
  const stateOf = (id: string, role: string, state: string): string =>
    withContact({ id, role, state } as Host, loss).state;
  assert.equal(stateOf('own', 'manager', 'no contact'), 'answering');
  assert.equal(stateOf('own', 'manager', 'reporting'), 'reporting');
  assert.equal(stateOf('lost', 'manager', 'no contact'), 'no contact');
  assert.equal(stateOf('other', 'worker', 'no contact'), 'unknown');
});
