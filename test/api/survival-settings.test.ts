import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { toClusterSpec } from '../../agent/engine-api/swarm/index.ts';
import { FakeEngine } from '../../cli/testing/fake-engine.ts';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { failoverLeaseMsOf } from '../../proto/model/cluster/outage.ts';
import { connect } from '../../proto/rpc/index.ts';
import { TwoManagers } from './two-managers.ts';

async function start(t: TestContext) {
  const managers = await TwoManagers.start(t);
  const control = connect('Control', { address: `unix:${managers.socket}` });
  const swarm = { Version: { Index: 1 }, Spec: {} };
  const engine = await FakeEngine.start({ 'GET /swarm': swarm, 'POST /swarm/update': {} });
  t.after(() => control.close());
  t.after(() => engine.stop());
  const env = { ...engine.env, HOME: engine.directory, TALLSHIP_MANAGER_SOCKET: managers.socket };
  const stored = () => managers.store.view().cluster()?.spec ?? assert.fail();
  const update = (spec: object): Promise<unknown> =>
    control.change({ changes: [{ action: 'UPDATE', object: { cluster: { id: 'c', spec } } }] });
  const run = async (flags: string) => {
    assert.equal((await runTsctl(`cluster update ${flags}`, { env, signal: t.signal })).code, 0);
    swarm.Spec = JSON.parse(String(engine.received('POST /swarm/update')?.body));
    await update(toClusterSpec(swarm.Spec, stored()));
  };
  return { managers, stored, update, run };
}

test('standby renewal needs a finished upgrade, yields to --fence-lease, and survives clients that do not know it', async (t) => {
  const { managers, stored, update, run } = await start(t);
  const leaseMsAfter = (flags: string) => run(flags).then(() => failoverLeaseMsOf(stored()));

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 6 }));
  await assert.rejects(update({ standbyRenewal: true }), /an earlier Tallship would ignore \(--standby-renewal\)/);

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  assert.equal(failoverLeaseMsOf(stored()), 30_000);
  assert.equal(await leaseMsAfter('--standby-renewal on'), 8000);
  await update({ taskHistory: 4 });
  assert.equal(failoverLeaseMsOf(stored()), 8000);
  assert.equal(await leaseMsAfter('--fence-lease 10m'), 600_000);
  assert.equal(await leaseMsAfter('--fence-lease 0'), 8000);
  assert.equal(await leaseMsAfter('--standby-renewal off'), 30_000);
});

test('detours need a finished upgrade, reach the store, and survive clients that do not know them', async (t) => {
  const { managers, stored, update, run } = await start(t);
  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 6 }));
  await assert.rejects(update({ dataPathDetours: true }), /an earlier Tallship would ignore \(--data-path-detours\)/);

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  assert.equal(stored().dataPathDetours, undefined);
  await run('--data-path-detours on');
  await update({ taskHistory: 4 });
  assert.equal(stored().dataPathDetours, true);
  await run('--data-path-detours off');
  assert.equal(stored().dataPathDetours, false);
});
