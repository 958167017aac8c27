import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Problem } from '../api.ts';
import { badgesOf } from './problems.ts';

function problem(kind: string, fields: Partial<Problem> = {}): Problem {
  const text = { object: '', title: '', cause: '', command: '' };
  return { id: kind, kind, ...text, health: 'degraded', sinceMs: 0, serviceIds: [], nodeIds: [], ...fields };
}

test('the badge of the map counts every problem, and that of the links says which part it counts', () => {
  const others = [problem('crash-loop', { serviceIds: ['web'] }), problem('backup-failed')];
  const { map, links } = badgesOf([...others, problem('node-down', { nodeIds: ['a'], health: 'failed' })]);
  assert.deepEqual([map?.text, map?.health, links?.text], ['3', 'failed', '1 of 3']);
  assert.deepEqual([badgesOf(others).links, badgesOf([])], [undefined, {}]);
});
