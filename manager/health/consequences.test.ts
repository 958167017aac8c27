import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupConfigId } from '../../proto/model/backups/backups.ts';
import { suggest } from '../../proto/model/health/remedy.ts';
import { setNode, startWithNodes } from '../notifications/testing/nodes.ts';
import { createMemoryStore } from '../store/index.ts';
import { need, unknown, type Check, type Description } from './check.ts';
import { ProblemList } from './problem-list.ts';

test('a cause is listed as severe as its worst consequence', () => {
  const view = createMemoryStore({ now: () => 0 }).view();
  const check: Check = { kind: 'tasks-failing', subjects: () => [], affected: () => [], judge: () => unknown };
  const list = new ProblemList();
  const severitiesWith = (object: string, fields: Partial<Description>): string[] => {
    const description = { object, title: '', cause: '', remedy: suggest('status'), ...fields };
    list.record(view, { id: `tasks-failing/${object}`, check, verdict: { state: 'failing', description } }, 0);
    return list.list(view, [check], { stack: '', nowMs: 0 }).problems.map(({ severity }) => severity);
  };
  severitiesWith('cause', {});
  severitiesWith('other', {});
  assert.deepEqual(severitiesWith('effect', { needs: [need('tasks', 'cause')] }), ['warning', 'warning', 'warning']);
  const worse = { needs: [need('tasks', 'cause')], isCritical: true };
  assert.deepEqual(severitiesWith('effect', worse), ['critical', 'warning', 'critical']);
});

test('backups on a node whose host still answers get the advice of that node', async (t) => {
  const notified = await startWithNodes(t);
  const target = { directory: { path: '/mnt/backups', nodeId: 'a' } };
  await notified.store.update((tx) => tx.put('BACKUP_CONFIG', { id: backupConfigId, target }));
  await setNode(notified, 'a', 'DOWN');
  await notified.expectListed(30_000, ['node-down a', 'backup-unreachable backups']);
  assert.equal(notified.problems()[1]?.remedy?.kind, 'backup configure');
  notified.isHostAlive = () => true;
  await notified.clock.advance(30_000);
  const { cause, command } = notified.problems()[1] ?? assert.fail();
  assert.equal(command, 'tsctl machine ssh a sudo systemctl restart tsagent');
  assert.doesNotMatch(cause, /start that host|another repository/);
});
