import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toClusterSpec } from '../../agent/engine-api/swarm/index.ts';
import { FakeEngine } from '../../cli/testing/fake-engine.ts';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { releaseWatchMsOf } from '../../proto/model/services/release-watch.ts';
import { connect } from '../../proto/rpc/index.ts';
import { TwoManagers } from './two-managers.ts';

test('the release watch needs a finished upgrade, is validated, and survives clients that do not know it', async (t) => {
  const managers = await TwoManagers.start(t);
  const control = connect('Control', { address: `unix:${managers.socket}` });
  const engine = await FakeEngine.start({
    'GET /swarm': { Version: { Index: 1 }, Spec: {} },
    'POST /swarm/update': {},
  });
  t.after(() => control.close());
  t.after(() => engine.stop());
  const env = { ...engine.env, HOME: engine.directory, TALLSHIP_MANAGER_SOCKET: managers.socket };
  const watchMs = (): number => releaseWatchMsOf(managers.store.view().cluster()?.spec);
  const update = (spec: object): Promise<unknown> =>
    control.change({ changes: [{ action: 'UPDATE', object: { cluster: { id: 'c', spec } } }] });

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  await assert.rejects(update({ releaseWatchMs: 0 }), /an earlier Tallship would ignore \(--release-watch\)/);

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await update({ taskHistory: 2 });
  assert.equal(watchMs(), 60_000);
  await assert.rejects(update({ releaseWatchMs: 181_000 }), /a release watch of 181s is longer than 3m/);
  assert.equal((await runTsctl('cluster update --release-watch 0', { env, signal: t.signal })).code, 0);
  const sent = JSON.parse(String(engine.received('POST /swarm/update')?.body));
  await update(toClusterSpec(sent, managers.store.view().cluster()?.spec ?? assert.fail()));
  await update({ taskHistory: 4 });
  assert.equal(watchMs(), 0);
});
