import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeChange } from './rollout.ts';

function change(state: string, ...images: string[]): string {
  const counts = { running: 1, starting: 0, failed: 0, taskIds: [] };
  const versions = images.map((image, index) => ({ image, isTarget: index === 0, ...counts }));
  return describeChange({ state, message: '', startedAtMs: 0, wanted: 2, versions });
}

test('a version is named by the least that tells it from the other', () => {
  assert.equal(change('updating', 'registry:5000/api:2', 'registry:5000/api'), 'latest → 2');
  assert.equal(change('updating', 'library/valkey:8', 'library/redis:8'), 'redis:8 → valkey:8');
  assert.equal(change('updating', 'new.example/api:1', 'old.example/api:1'), 'old.example/api:1 → new.example/api:1');
  assert.equal(change('updating', 'api:1', 'api:1'), 'old spec → new spec');
  assert.equal(change('rolling back', 'api:1', 'api:1'), 'new spec → old spec');
  assert.equal(change('updating', 'api:1'), '→ api:1');
});
