import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Problem, Service } from '../api.ts';
import { ofService, ofServiceOrDeploy, selectionOf } from './problems.ts';

test('a failed backup marks the services whose data it lacks, but a full disk does not mark its users', () => {
  const texts = { id: '', object: '', title: '', cause: '', command: '', sinceMs: 0, health: 'degraded' } as const;
  const affected = { stacks: [], serviceIds: ['db'], volumes: [] };
  const entry = (kind: string): Problem => ({ ...texts, kind, serviceIds: [], nodeIds: [], affected });
  const [backup, disk] = [entry('backup-failed'), entry('disk-low')];
  const marks = (id: string): Problem[] => ofServiceOrDeploy([backup, disk], { id } as Service);
  assert.deepEqual([marks('db'), ofService([backup, disk], 'db'), marks('web')], [[backup], [backup], []]);
  assert.deepEqual(selectionOf(backup), { kind: 'service', id: 'db' });
});
