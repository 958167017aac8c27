import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toClusterSpec } from '../../agent/engine-api/swarm/index.ts';
import { FakeEngine } from '../../cli/testing/fake-engine.ts';
import { runTsctl, type Outcome } from '../../cli/testing/run-tsctl.ts';
import type { ClusterSpec } from '../../proto/gen/tallship/v1/ClusterSpec.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { connect } from '../../proto/rpc/index.ts';
import { TwoManagers } from './two-managers.ts';

test('the copy interval needs a finished upgrade, is validated, and survives clients that do not know it', async (t) => {
  const managers = await TwoManagers.start(t);
  const engine = await FakeEngine.start({
    'GET /swarm': { Version: { Index: 1 }, Spec: {} },
    'POST /swarm/update': {},
  });
  const control = connect('Control', { address: `unix:${managers.socket}` });
  t.after(() => engine.stop());
  t.after(() => control.close());
  const env = { ...engine.env, HOME: engine.directory, TALLSHIP_MANAGER_SOCKET: managers.socket };
  const tsctl = (): Promise<Outcome> => runTsctl('cluster update --copy-interval 5s', { env, signal: t.signal });
  const stored = (): ClusterSpec => managers.store.view().cluster()?.spec ?? assert.fail();
  const update = (spec: object): Promise<unknown> =>
    control.change({ changes: [{ action: 'UPDATE', object: { cluster: { id: 'c', spec } } }] });

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  assert.match((await tsctl()).err, /an earlier Tallship would ignore \(--copy-interval\)/);
  assert.equal(engine.received('POST /swarm/update'), undefined);
  await assert.rejects(update({ copyIntervalMs: 5000 }), /an earlier Tallship would ignore/);

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await update({ taskHistory: 2 });
  assert.equal(stored().copyIntervalMs, undefined);
  for (const copyIntervalMs of [0, 999, 30_001])
    await assert.rejects(update({ copyIntervalMs }), /copy interval of .* is not between 1s and 30s/);
  assert.equal((await tsctl()).code, 0);
  await update(toClusterSpec(JSON.parse(String(engine.received('POST /swarm/update')?.body)), stored()));
  await update(toClusterSpec({ Orchestration: { TaskHistoryRetentionLimit: 3 } }, stored()));
  await update({ taskHistory: 4 });
  assert.deepEqual([stored().copyIntervalMs, stored().taskHistory], [5000, 4]);
});
