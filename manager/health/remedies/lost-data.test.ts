import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { setNode, startWithNodes } from '../../notifications/testing/nodes.ts';
import { suggest } from '../check.ts';
import { remediesOf, type Probes } from './index.ts';
import { describeWays, withStep } from './ways.ts';

const params = { source: 'db', data: 'volume db', nodeId: 'a', hostname: 'a', state: 'down' };
const fault: Fault = { kind: 'data-unavailable', params };

test('the ways for data on a lost node follow what the leader has found out', async (t) => {
  const notified = await startWithNodes(t);
  const { store } = notified;
  await setNode(notified, 'a', 'DOWN');
  await store.update((tx) => {
    const ownerLostAtMs = 10 * 3_600_000;
    const standbys = [{ hostname: 'b', snapshot: { takenAtMs: ownerLostAtMs - 12_000 } }, { hostname: 'c' }];
    tx.put('REPLICATION', { id: 'db', ownerLostAtMs, standbys, failoverError: 'no automatic failover: it is too old' });
    for (const [hours, snapshotId] of [
      [0, 'x'],
      [7, 'y'],
      [10, ''],
    ] as const) {
      const items = [{ snapshotId, capturedAtMs: hours * 3_600_000, sources: [{ source: 'db' }] }];
      tx.put('BACKUP_RUN', { id: `r${hours}`, manifestId: 'm', items });
    }
  });
  const found = (
    sign: ReturnType<Probes['livenessOf']>,
    access: ReturnType<Probes['repository']> = 'open',
  ): Probes => ({
    livenessOf: () => sign,
    repository: () => access,
  });
  const lossy = (probes: Probes | undefined): string[] => [
    ...new Set(
      remediesOf(fault, { view: store.view(), probes }).flatMap(({ remedy }) => (remedy.losesData ? remedy.kind : [])),
    ),
  ];
  assert.deepEqual(describeWays(fault, { view: store.view(), probes: found('nothing') }).split(/, or |; /), [
    'bring it back',
    'start on the copy on b (12s old at the failure) with `tsctl volume promote db b`',
    'restore the newest of 2 backups (3h old at the failure) with `tsctl backup restore db`',
    'give up the data with `tsctl volume forget db a`',
    'no automatic failover: it is too old',
  ]);
  for (const probes of [undefined, found('host'), found('agent'), found('pending')])
    assert.deepEqual(lossy(probes), []);
  for (const access of ['unreachable', 'in-doubt'] as const)
    assert.deepEqual(lossy(found('nothing', access)), ['volume promote']);
});

test("a node that is silent after a cluster's restore is not given up while its host answers", async (t) => {
  const notified = await startWithNodes(t);
  await setNode(notified, 'a', 'DOWN');
  for (const holder of ['', 'b']) {
    const silence: Fault = {
      kind: 'data-unreported',
      params: { source: 'db', data: 'volume db', hostnames: 'a', holder },
    };
    const kindsFor = (sign: ReturnType<Probes['livenessOf']>): string[] => {
      const probes: Probes = { livenessOf: () => sign, repository: () => 'open' };
      return remediesOf(silence, { view: notified.store.view(), probes }).map(({ remedy }) => remedy.kind);
    };
    assert.deepEqual(
      [kindsFor('host'), kindsFor('agent'), kindsFor('pending')],
      [['machine ssh'], ['doctor'], ['node ls']],
    );
    assert.deepEqual(kindsFor('nothing'), ['node ls', 'node rm', holder === '' ? 'volume forget' : 'volume adopt']);
  }
});

test('the entry for a copy from an older disk offers that copy beside the backup', async (t) => {
  const { store } = await startWithNodes(t);
  await store.update((tx) => {
    const items = [{ snapshotId: 's', capturedAtMs: 1, sources: [{ source: 'db' }] }];
    tx.put('BACKUP_RUN', { id: 'r', manifestId: 'm', items });
  });
  const probes: Probes = { livenessOf: () => 'nothing', repository: () => 'open' };
  const entry = { object: 'db', title: 'it waits', cause: 'its copy is older', remedy: suggest('status') };
  const { cause, remedy } = withStep(entry, { kind: 'data-outdated', params }, { view: store.view(), probes });
  assert.deepEqual(remedy, suggest('backup restore --dry-run', 'db'));
  assert.match(cause, /may be newer than the backup.*`tsctl volume adopt db a`$/);
});
