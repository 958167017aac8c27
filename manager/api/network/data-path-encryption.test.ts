import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterSpec, ClusterSpecInput } from '../../../proto/gen/tallship/v1/ClusterSpec.ts';
import { hasInactiveEncryption, problemsOfEncryptedOption } from '../../../proto/model/network/encryption.ts';
import { featuresOfChange } from '../../../proto/gate/feature-gate.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { refuseUnencryptedAgent } from '../../dispatcher/network/node-encryption.ts';
import { createMemoryStore, type Store } from '../../store/index.ts';
import { updateEncryption } from './data-path-encryption.ts';
import { refuse } from '../objects/object-change.ts';
import { dataPathPortProblems } from './data-path-port.ts';

const on = { dataPathEncryption: true };
const specOf = (spec: ClusterSpecInput): ClusterSpec => decode('ClusterSpec', encode('ClusterSpec', spec));
const turnOn = (store: Store): Promise<unknown> => store.update((tx) => updateEncryption(tx, specOf({}), specOf(on)));
const encrypted = { name: 'n', driver: 'overlay', driverOptions: { encrypted: '' } };

test('a client that omits the settings does not turn encryption off', async () => {
  const stored = { ...on, dataPathKeyGeneration: 3 };
  await createMemoryStore().update((tx) => {
    assert.deepEqual(updateEncryption(tx, specOf(stored), specOf({})), stored);
    assert.equal(updateEncryption(tx, specOf(stored), specOf({ dataPathEncryption: false })).dataPathEncryption, false);
  });
});

test('turning encryption on activates the option that an earlier version stored', async () => {
  const store = createMemoryStore();
  await store.update((tx) => tx.create('NETWORK', { spec: encrypted }));
  assert.deepEqual(store.view().list('NETWORK').map(hasInactiveEncryption), [true]);
  await turnOn(store);
  assert.deepEqual(store.view().list('NETWORK').map(hasInactiveEncryption), [false]);
});

test('a node that cannot encrypt blocks the setting, and gets no session once it is on', async () => {
  const store = createMemoryStore();
  await store.update((tx) => {
    const node = tx.create('NODE', {
      status: { state: 'READY' },
      description: { hostname: 'old', capabilities: ['vxlan'] },
    });
    assert.throws(() => refuseUnencryptedAgent(node, tx.create('CLUSTER', { spec: on })), /upgrade Tallship on old/);
  });
  await assert.rejects(turnOn(store), /would cut off old/);
});

test('the WireGuard port can be published only while nothing is encrypted', async () => {
  const store = createMemoryStore();
  const spec = decode(
    'ServiceSpec',
    encode('ServiceSpec', { name: 'game', ports: [{ protocol: 'UDP', publishedPort: 4790 }] }),
  );
  const publish = (): Promise<unknown> => store.update((tx) => refuse(dataPathPortProblems(tx.view, spec)));
  await publish();
  await store.update((tx) => tx.create('SERVICE', { spec }));
  await assert.rejects(turnOn(store), /4790\/udp, which service game publishes/);
  await store.update((tx) => tx.create('NETWORK', { spec: encrypted, encrypted: true }));
  await assert.rejects(publish(), /carries the cluster's encrypted traffic/);
});

test('the encrypted option is never silently ignored', () => {
  assert.deepEqual(problemsOfEncryptedOption(encrypted), []);
  assert.match(problemsOfEncryptedOption({ ...encrypted, driver: 'macvlan' }).join(), /only overlay/);
  assert.match(problemsOfEncryptedOption({ ...encrypted, driverOptions: { encrypted: 'ture' } }).join(), /"ture"/);
  assert.deepEqual(featuresOfChange({ action: 'CREATE', object: { network: { spec: encrypted } } }), [
    { name: 'encrypted networks', version: 2 },
  ]);
});
