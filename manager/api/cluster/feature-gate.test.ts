import assert from 'node:assert/strict';
import { test } from 'node:test';
import { missingFeature } from '../../../proto/gate/feature-gate.ts';
import type { ObjectInput } from '../../../proto/gen/tallship/v1/Object.ts';
import { formatCapabilities } from '../../../proto/model/cluster/format-version.ts';
import { interfaceNameOption } from '../../../proto/model/network/interface-name.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { createMemoryStore } from '../../store/index.ts';
import { requireUpgraded } from './feature-gate.ts';

async function clusterWithOld(role: 'MANAGER' | 'WORKER') {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('NODE', {
      spec: { role: 'MANAGER' },
      description: { hostname: 'new', capabilities: formatCapabilities },
    });
    tx.create('NODE', { id: 'old', spec: { role }, description: { hostname: 'old', capabilities: ['vxlan'] } });
    tx.create('SERVICE', service('cache', { labels: { 'tallship.backup': 'no' } }).service);
    tx.create('TASK', { serviceName: 'db', nodeId: 'old', status: { state: 'RUNNING' } });
  });
  return (object: ObjectInput) => () => requireUpgraded(store.view(), [decode('Change', encode('Change', { object }))]);
}

const service = (name: string, container: object) => ({ service: { spec: { name, task: { container } } } });

test('an old manager holds up only the changes whose fields it would drop', async () => {
  const change = await clusterWithOld('MANAGER');
  assert.doesNotThrow(change(service('web', { image: 'a', init: true, mounts: [{ source: 'data' }] })));
  assert.throws(change(service('web', { clearEntrypoint: true })), /web uses .*clearEntrypoint.*upgrade old first/);
  assert.throws(change(service('web', { mounts: [{ project: { key: 'a' } }] })), /project files/);
});

test('an old worker holds up only its own services and cluster-wide settings', async () => {
  const change = await clusterWithOld('WORKER');
  assert.doesNotThrow(change(service('web', { clearEntrypoint: true })));
  assert.throws(change(service('db', { clearEntrypoint: true })), /upgrade old first/);
  assert.throws(change({ config: { spec: { templateDriver: 'golang' } } }), /upgrade old first/);
});

test('the spelling of a label holds up a change only if the service does not have it yet', async () => {
  const change = await clusterWithOld('MANAGER');
  const labels = { 'tallship.backup': 'no' };
  assert.doesNotThrow(change(service('cache', { image: 'next', labels })));
  assert.throws(change(service('web', { labels })), /tallship.backup spelt "no"/);
  assert.throws(
    change(service('cache', { labels: { ...labels, 'tallship.disposable': 'yes' } })),
    /\(tallship.disposable spelt/,
  );
});

test('an interface name waits for the end of the upgrade, and keeps its tasks off older nodes', async () => {
  const named = (name: string) => ({
    name,
    task: { networks: [{ network: 'n', driverOptions: { [interfaceNameOption]: 'lan' } }] },
  });
  const store = createMemoryStore();
  const older = formatCapabilities.slice(0, formatCapabilities.indexOf('format-6'));
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c', formatVersion: 5 });
    tx.create('NODE', { id: 'new', spec: { role: 'MANAGER' }, description: { capabilities: formatCapabilities } });
    tx.create('NODE', { id: 'old', spec: { role: 'WORKER' }, description: { capabilities: older } });
    tx.create('SERVICE', { spec: named('stored') });
  });
  const change = (name: string) => () =>
    requireUpgraded(store.view(), [decode('Change', encode('Change', { object: { service: { spec: named(name) } } }))]);
  assert.throws(change('web'), /would ignore \(interface_name\); finish the upgrade first/);
  assert.doesNotThrow(change('stored'));
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 6 }));
  assert.doesNotThrow(change('web'));
  const task = decode('Task', encode('Task', { spec: named('web').task }));
  const lacks = (id: string): unknown => missingFeature(store.view().get('NODE', id) ?? assert.fail(), task);
  assert.deepEqual([lacks('old'), lacks('new')], ["for the service's settings", undefined]);
});
