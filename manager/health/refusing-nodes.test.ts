import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLog } from '../../proto/base/index.ts';
import { isOfNodes } from '../../proto/model/health/problem-scope.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { LeaderHistory } from '../dispatcher/index.ts';
import { startWithNodes } from '../notifications/testing/nodes.ts';

test('what fails only on or towards a node that refuses the leader stands under that refusal', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  const log = createLog({ component: 'test', level: 'silent' });
  const history = new LeaderHistory({ store, epoch: 1, confirmTerm: async () => true, clock, log });
  t.after(() => history.stop());
  notified.leaderHistory = history;
  await notified.elect();
  await store.update((tx) => {
    for (const [name, nodeIds] of Object.entries({ there: ['c'], everywhere: ['a', 'c'] })) {
      tx.create('SERVICE', { id: name, spec: { name, mode: 'REPLICATED', replicas: nodeIds.length } });
      const task = { serviceId: name, serviceName: name, desiredState: 'RUNNING' } as const;
      for (const [at, nodeId] of nodeIds.entries())
        tx.create('TASK', { ...task, slot: at + 1, nodeId, status: { state: 'STARTING', error: 'it cannot start' } });
    }
  });
  const hello = decode(
    'Hello',
    encode('Hello', { seen: { position: { epoch: 1, timelineId: 'lost', version: 900 } } }),
  );
  const paths = ['b', 'c'].map((peerNodeId) => ({ peerNodeId, state: 'down' }));
  const pass = async (reported: typeof paths): Promise<void> => {
    for (let seconds = 0; seconds < 20; seconds += 5) {
      assert.ok(await history.isBehind('c', hello));
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId: 'a', paths: reported })));
      await clock.advance(5000);
    }
  };
  const causes = (): object =>
    Object.fromEntries(notified.problems().map(({ id, causedBy }) => [id, causedBy?.split('/')[0]]));
  const expected = {
    'state-outdated/cluster': undefined,
    'link-down/a/c': 'state-outdated',
    'tasks-failing/there': 'state-outdated',
    'tasks-failing/everywhere': undefined,
  };
  await pass(paths.slice(1));
  assert.deepEqual(causes(), expected);
  assert.equal(notified.problems().find(isOfNodes)?.kind, 'state-outdated');
  // The refusal does not explain a link between two nodes that obey.
  await pass(paths);
  assert.deepEqual(causes(), { ...expected, 'link-down/a/b': undefined });
  assert.doesNotMatch(JSON.stringify(notified.problems()), /check the firewall/);
});
