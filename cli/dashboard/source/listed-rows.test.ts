/** No row of a table seems fine while the leader's list has an entry about it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Control } from '../../client/control.ts';
import type { Context } from '../../context.ts';
import type { Problem } from '../api.ts';
import type { Volumes } from '../tables-api.ts';
import { sampleCluster } from '../testing/sample-cluster.ts';
import { cardOf } from '../view/cards.ts';
import { modelOf } from '../view/model.ts';
import { backupSummary, domainHealth, tally, volumeRow } from '../view/rows.ts';
import { ClusterSource } from './cluster-source.ts';
import { describeVolumes } from './volumes.ts';

function entry(kind: string, fields: Partial<Problem> = {}): Problem {
  const text = { object: '', title: kind, cause: '', command: '' };
  return { id: kind, kind, health: 'degraded', serviceIds: [], nodeIds: [], sinceMs: 0, ...text, ...fields };
}

/** One volume whose last backup has a dump and the files. */
function backedUp(): Volumes {
  const copies = [{ source: 'data', nodeId: 'a', hostname: 'vm', status: 'active', services: ['db'] }];
  const item = { nodeId: 'a', sources: [{ source: 'data' }], capturedAtMs: 1, snapshotId: 's' };
  const items = [
    { ...item, kind: 'BACKUP_DUMP', bytes: 1050 },
    { ...item, kind: 'BACKUP_DATA', bytes: 40_400_000 },
  ];
  const overview: object = { repository: '/b', runs: [{ state: 'BACKUP_COMPLETE', manifestId: 'm', items }] };
  const list = decode('VolumeList', encode('VolumeList', { copies }));
  return describeVolumes(list.copies, decode('BackupOverview', encode('BackupOverview', overview)), 2);
}

test("the size of a volume's backup is that of its files, and not of its dump", () => {
  assert.equal(backedUp().volumes[0]?.backup.bytes, 40_400_000);
});

test('no volume has a check mark while the list has an entry about it or its backup', () => {
  const { volumes, backups } = backedUp();
  const [own, ofUser] = [{ object: 'data' }, { serviceIds: ['d'] }];
  const cases = [
    ['problems', entry('backup-unreachable'), 'Backup unreachable', 'degraded', 'degraded', 'unknown'],
    ['problems', entry('backup-failed'), 'Backup failing', 'degraded', 'degraded', 'unknown'],
    ['problems', entry('backup-paused'), 'Backups paused', 'degraded', 'degraded', 'unknown'],
    ['risks', entry('backup-paused'), 'Backed up', 'unknown', 'unknown', 'unknown'],
    [
      'problems',
      entry('backup-failed', { affected: { stacks: [], serviceIds: [], volumes: ['other'] } }),
      'Backed up',
      'ok',
      'ok',
      'unknown',
    ],
    ['problems', entry('copy-late', own), 'Backed up', 'unknown', 'degraded', 'ok'],
    ['problems', entry('move-failed', own), 'Backed up', 'unknown', 'degraded', 'ok'],
    ['risks', entry('lost-writes', ofUser), 'Backed up', 'unknown', 'unknown', 'ok'],
    ['risks', entry('failover-unready', ofUser), 'Backed up', 'unknown', 'unknown', 'ok'],
    ['risks', entry('backup-on-same-host', ofUser), 'Backed up', 'unknown', 'unknown', 'ok'],
    ['risks', entry('no-backup', ofUser), 'Backed up', 'ok', 'ok', 'ok'],
    ['problems', entry('crash-loop', ofUser), 'Backed up', 'ok', 'ok', 'ok'],
  ] as const;
  for (const [level, listed, ...expected] of cases) {
    const list = { [level]: [listed] };
    const { verdict, health } = volumeRow(volumes[0] ?? assert.fail(), list, [{ id: 'd', name: 'db' }]);
    assert.deepEqual(
      [verdict.text, verdict.health, health, backupSummary(backups, list).health],
      expected,
      listed.kind,
    );
  }
});

test("a domain's row, the summary and the card on the map have the state that `ingress ls` shows", async () => {
  const sample = sampleCluster({ hosts: 2, stacks: 1, replicas: 1 });
  const service = { ...(sample.services[0] ?? assert.fail()), domains: ['valid.test', 'expired.test'] };
  const routes = [
    { host: 'valid.test', serviceId: service.id, certificate: { state: 'valid' } },
    { host: 'expired.test', serviceId: service.id, certificate: { state: 'expired' } },
    { host: 'proxied.test', serviceId: 'b' },
    { host: 'other.test', serviceId: 'c' },
  ].map((route) => decode('RouteStatus', encode('RouteStatus', { ...route, health: 'healthy' })));
  const problems = [
    entry('certificate-expiring', { health: 'failed', serviceIds: [service.id] }),
    entry('proxy-failed', { health: 'failed', serviceIds: ['b'] }),
  ];
  const methods = {
    getIngress: async () => ({ routes }),
    listProblems: async () => ({ problems: problems.map((one) => ({ ...one, severity: 'critical' })) }),
  };
  const domains = await new ClusterSource({} as Context, { service: () => methods } as unknown as Control).domains();
  assert.deepEqual(
    domains.map((domain) => `${domain.route.state} ${domainHealth(domain, problems)}`),
    ['healthy ok', 'down failed', 'degraded degraded', 'healthy ok'],
  );
  assert.deepEqual(
    tally(domains.map(({ route }) => ({ ...route, text: route.state }))).map(({ count, text }) => `${count} ${text}`),
    ['1 down', '1 degraded', '2 healthy'],
  );
  const model = modelOf({ ...sample, services: [service] }, problems, domains);
  const group = { id: 'g', name: 'g', members: model.services } as Parameters<typeof cardOf>[1];
  assert.deepEqual(
    cardOf(model, group, new Set()).lines?.find(({ name }) => name.endsWith('.test')),
    { mark: 'failed', name: 'expired.test', detail: 'down +1' },
  );
});
