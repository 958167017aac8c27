import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createMemoryStore } from '../../store/index.ts';
import { blocksBackups } from './state.ts';

const dumping = {
  formatVersion: 7,
  deploymentId: 's/1',
  phase: 'RESTORE_STAGING',
  action: 'STEP_REPLACE_DATA',
  pausedIds: ['db'],
} as const;

for (const [name, change, isBlocked] of [
  ["runs beside a deploy's dump", {}, false],
  ['runs while a deploy prepares its data', { action: 'STEP_PREPARE_DATA', pausedIds: [] }, false],
  ['waits while a deploy stops its services', { action: 'STEP_WAIT' }, true],
  ['waits while a deploy swaps the data', { phase: 'RESTORE_STOPPED' }, true],
  ["waits for a deploy's dump during an upgrade on trial", { formatVersion: 6 }, true],
  ['waits for a restore from the repository', { deploymentId: undefined }, true],
  ['runs once that restore has ended', { deploymentId: undefined, phase: 'RESTORE_DONE' }, false],
] as const)
  it(`a backup ${name}`, async () => {
    const { formatVersion, deploymentId, phase, action, pausedIds } = { ...dumping, ...change };
    const store = createMemoryStore();
    await store.update((tx) => {
      tx.create('CLUSTER', { id: 'c', formatVersion });
      tx.create('DEPLOYMENT', { id: 's/1', status: { stack: 's' }, steps: [{ action }], pausedIds: [...pausedIds] });
      tx.create('RESTORE', { status: { phase }, ...(deploymentId && { deploymentId }) });
    });
    assert.equal(blocksBackups(store.view()), isBlocked);
  });
