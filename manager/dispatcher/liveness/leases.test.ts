import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createLog, newId, VirtualClock } from '../../../proto/base/index.ts';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import { createMemoryStore, type Store } from '../../store/index.ts';
import { Leases } from './leases.ts';

/** One replica, with task `t1` in slot 1 on node `n1`, and `t2` in slot 2 on `n2`. */
async function open(isLeader = true): Promise<{ store: Store; clock: VirtualClock; leases: Leases }> {
  const clock = new VirtualClock();
  const store = createMemoryStore({ now: () => clock.now(), newId });
  await store.update((tx) => {
    tx.create('SERVICE', { id: 's', spec: { name: 'db', replicas: 1 } });
    const task = { serviceId: 's', labels: { [outagePolicyLabel]: 'fence' }, desiredState: 'RUNNING' } as const;
    for (const slot of [1, 2]) tx.create('TASK', { ...task, id: `t${slot}`, nodeId: `n${slot}`, slot });
  });
  const log = createLog({ component: 'test' });
  return {
    store,
    clock,
    leases: new Leases({
      revokeSteps: { run: () => assert.fail(), pair: () => assert.fail() },
      store,
      clock,
      log,
      confirmTerm: async () => isLeader,
    }),
  };
}

it('grants no more leases than replicas, and never renews an expired one', async () => {
  const { leases, clock } = await open();
  const race = async (): Promise<number[]> =>
    (await Promise.all([leases.renew('n1', { taskId: 't1' }), leases.renew('n2', { taskId: 't2' })])).map(
      ({ durationMs }) => durationMs,
    );
  assert.deepEqual(await race(), [30_000, 0]);
  await clock.advance(36_000);
  assert.deepEqual(await race(), [0, 30_000]);
});

it('grants nothing after losing the lead', async () => {
  const { leases } = await open(false);
  await assert.rejects(leases.renew('n1', { taskId: 't1' }), /no longer the leader/);
});

it("refuses another node's task", async () => {
  const { leases } = await open();
  assert.equal((await leases.renew('n2', { taskId: 't1' })).durationMs, 0);
});

it('renews nothing for a node that is down, whose agent would not learn of a stop', async () => {
  const { leases, store } = await open();
  await leases.renew('n1', { taskId: 't1' });
  await store.update((tx) => tx.create('NODE', { id: 'n1', status: { state: 'DOWN' } }));
  assert.deepEqual(await leases.renew('n1', { taskId: 't1' }), { durationMs: 0, refusal: 'the node is down' });
});

it('refuses while an older manager could become the leader', async () => {
  const { leases, store } = await open();
  const description = { hostname: 'old', version: '0.1.0' };
  await store.update((tx) => tx.create('NODE', { spec: { role: 'MANAGER' }, description }));
  assert.match((await leases.renew('n1', { taskId: 't1' })).refusal, /manager old needs an upgrade/);
});
