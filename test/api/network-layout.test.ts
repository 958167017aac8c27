import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toClusterSpec } from '../../agent/engine-api/swarm/index.ts';
import { FakeEngine } from '../../cli/testing/fake-engine.ts';
import { runTsctl } from '../../cli/testing/run-tsctl.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { connect } from '../../proto/rpc/index.ts';
import { TwoManagers } from './two-managers.ts';

test("a network gets the layout of its option or the cluster's, once the upgrade is finished, and keeps it", async (t) => {
  const managers = await TwoManagers.start(t);
  const engine = await FakeEngine.start({
    'GET /swarm': { Version: { Index: 1 }, Spec: {} },
    'POST /swarm/update': {},
  });
  const control = connect('Control', { address: `unix:${managers.socket}` });
  t.after(() => engine.stop());
  t.after(() => control.close());
  const env = { ...engine.env, HOME: engine.directory, TALLSHIP_MANAGER_SOCKET: managers.socket };
  const setDefault = (layout: string) =>
    runTsctl(`cluster update --network-layout ${layout}`, { env, signal: t.signal });
  const update = (spec: object) =>
    control.change({ changes: [{ action: 'UPDATE', object: { cluster: { id: 'c', spec } } }] });
  const create = (name: string, layout?: string, driver = '') => {
    const driverOptions: Record<string, string> = layout === undefined ? {} : { layout };
    return control.change({
      changes: [{ action: 'CREATE', object: { network: { spec: { name, driver, driverOptions } } } }],
    });
  };

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  assert.match((await setDefault('compose')).err, /an earlier Tallship would ignore \(--network-layout\)/);
  await assert.rejects(create('early', 'compose'), /an earlier Tallship would ignore \(layout compose\)/);

  await managers.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  await create('upgraded');
  await create('chosen', 'compose');
  await assert.rejects(create('typo', 'Compose'), /layout must be compose or swarm, not "Compose"/);
  await assert.rejects(update({ networkLayout: 'single' }), /must be compose or swarm, not "single"/);
  assert.match((await setDefault('single')).err, /--network-layout must be compose or swarm/);
  assert.equal((await setDefault('compose')).code, 0);
  const stored = managers.store.view().cluster()?.spec ?? assert.fail();
  await update(toClusterSpec(JSON.parse(String(engine.received('POST /swarm/update')?.body)), stored));
  await update({ taskHistory: 4 });
  await create('default');
  await create('swarm', 'swarm');
  await create('local', undefined, 'bridge');
  const single = managers.store
    .view()
    .list('NETWORK')
    .filter(({ singleInterface }) => singleInterface);
  assert.deepEqual(single.map(({ spec }) => spec.name).toSorted(), ['chosen', 'default']);
});
