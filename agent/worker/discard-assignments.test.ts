import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createLog, systemClock } from '../../proto/base/index.ts';
import type { Container } from '../runtime/index.ts';
import { taskIdLabel } from './container-config.ts';
import { discardAssignments } from './discard-assignments.ts';

const container = (id: string, config: object): Container => ({ id, config }) as Container;

test('a locked node that leaves removes its tasks and networks, and keeps standalone containers', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'ts-discard-'));
  t.after(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'tasks'));
  const calls: string[] = [];
  const record = async (call: string): Promise<void> => void calls.push(call);
  await discardAssignments({
    directory,
    clock: systemClock,
    runtime: {
      list: () => [container('task', { taskId: 't' }), container('standalone', { labels: { [taskIdLabel]: 't' } })],
      stop: (id) => record(`stop ${id}`),
      remove: (id) => record(`remove ${id}`),
    },
    network: {
      clusterNetworks: () => ['overlay'],
      applyNetwork: () => record('apply'),
      removeNetwork: (id) => record(`remove ${id}`),
      applyPublished: ({ length }) => record(`${length} ports`),
      applyNodes: ({ length }) => record(`${length} nodes`),
    },
    log: createLog({ component: 'test', level: 'silent' }),
  });
  assert.deepEqual(calls, ['stop task', 'remove task', 'remove overlay', '0 ports', '0 nodes']);
  assert.deepEqual(readdirSync(directory), []);
});
