/** A replicated PostgreSQL under pgbench: turned on for an existing volume, moved, and failed over after a power failure. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { audit, deployBank, inClient, marksIn, volume, writesAfter } from './bank.ts';
import { converged, eventually, onHost, openOwnCluster, tolerateStalls, tsctl, type Cluster } from './cluster.ts';
import { pgbenchImage } from './pgbench-image.ts';

const labels = { 'tallship.copies': '2', 'tallship.copies.interval': '3s', 'tallship.failover': 'auto' };

let cluster: Cluster;

const deploy = (volumeLabels: object): Promise<string> =>
  deployBank(cluster, { volumeLabels, scale: 1, load: '-c 2 -R 50' });
const databaseHost = async (): Promise<string> => (await converged(cluster, 'bank_db', 1))[0]?.host ?? '';

async function copies(): Promise<VolumeCopy[]> {
  return JSON.parse(await tsctl(cluster, ['volume', 'ls', '--cluster', '-o', 'json']));
}

/** Waits for a standby copy that is newer than this call, and returns its host. */
async function freshStandby(): Promise<string> {
  const sinceMs = Date.now();
  let host = '';
  await eventually('a standby copy is up to date', async () => {
    const { protection } = (await copies()).find((copy) => copy.source === volume && copy.protection) ?? {};
    const fresh = protection?.standbys.find(({ takenAtMs = 0 }) => takenAtMs > sinceMs);
    assert.ok(fresh?.error === '' && protection?.error === '', JSON.stringify(protection));
    host = fresh.hostname;
    return true;
  });
  return host;
}

describe('a replicated database', () => {
  before(async () => {
    cluster = await openOwnCluster('failover', { hostCount: 3, managerCount: 3 });
    await Promise.all([pushImage(cluster.lab, pgbenchImage()), tolerateStalls(cluster)]);
    await deploy({});
    await writesAfter(cluster, 0);
  });
  after(() => lab.down(cluster.lab));

  it('gets a standby copy when the labels are added to its volume', async () => {
    assert.match(await deploy(labels), /volume bank_data: tallship.copies: unset -> 2/);
    const standby = await freshStandby();
    const table = await tsctl(cluster, ['volume', 'ls', '--cluster']);
    assert.match(table, new RegExp(`^${volume} +h[23] +active +bank_db +${standby} \\(.* ago\\)$`, 'm'));
    await writesAfter(cluster, Date.now());
  });

  it('moves under load without losing a write, and the old host keeps a standby copy', async (t) => {
    const [from, startMs] = [await databaseHost(), Date.now()];
    const to = from === 'h2' ? 'h3' : 'h2';
    await tsctl(cluster, ['volume', 'move', volume, to]);
    assert.equal(await databaseHost(), to);
    await writesAfter(cluster, Date.now());
    const { missing, pauseMs } = await audit(cluster, startMs);
    assert.deepEqual(missing, []);
    t.diagnostic(`the move stopped writes for ${pauseMs} ms`);
    assert.equal(await freshStandby(), from);
  });

  it('keeps running while there is no quorum, because its standby renews the lease', async () => {
    const before = await converged(cluster, 'bank_db', 1);
    const owner = await databaseHost();
    await freshStandby();
    const deadlineMs = async (): Promise<number> =>
      Number(await onHost(cluster, owner, ['cat', `/run/tallship/leases/${before[0]?.task.id}`]));
    const nft = (rules: string) => Promise.all(['h1', 'h2', 'h3'].map((host) => onHost(cluster, host, ['nft', rules])));
    const chain = 'chain input { type filter hook input priority -10; iifname != lo tcp dport 2377 drop; }';
    await nft(`table inet quorum { ${chain}; }`);
    try {
      const firstMs = await deadlineMs();
      await eventually('the lease has been renewed for 20 s', async () => (await deadlineMs()) > firstMs + 20_000);
      assert.match(await onHost(cluster, owner, ['sh', '-c', 'tsctl status || true']), /no quorum/);
    } finally {
      await nft('delete table inet quorum');
    }
    await freshStandby();
    await writesAfter(cluster, Date.now());
    assert.equal((await converged(cluster, 'bank_db', 1))[0]?.task.id, before[0]?.task.id);
  });

  it('fails over without a command, and loses only the reported interval', async (t) => {
    const [lost, cutMs] = [await databaseHost(), Date.now()];
    await lab.powerOff(cluster.lab, lost);
    await writesAfter(cluster, Date.now());
    const { protection } = (await copies()).find((copy) => copy.source === volume && copy.protection) ?? {};
    const { from, to, isAutomatic, snapshotAtMs, lostMs, divergedVolume } = protection?.lastFailover ?? assert.fail();
    assert.deepEqual([from, to, isAutomatic], [lost, await databaseHost(), true]);
    const { missing, pauseMs } = await audit(cluster, cutMs);
    t.diagnostic(
      `writes resumed after ${pauseMs} ms; ${missing.length} marks were lost, within a reported ${lostMs} ms`,
    );
    // A mark's time precedes its commit, so the one that was in progress at the snapshot may be older.
    const unreported = missing.filter(
      (atMs, index) => (atMs < snapshotAtMs && index > 0) || atMs > snapshotAtMs + lostMs,
    );
    assert.deepEqual(unreported, []);
    assert.equal(await inClient(cluster, 'pg_amcheck', '--install-missing', '--heapallindexed', 'postgres'), '');
    const sums = 'select (select sum(abalance) from pgbench_accounts) = (select sum(bbalance) from pgbench_branches)';
    assert.equal((await inClient(cluster, 'psql', '-qAt', '-c', sums)).trim(), 't');

    await lab.powerOn(cluster.lab, lost, 'agent');
    assert.equal(await freshStandby(), lost);
    const places = (await copies()).map(({ source, hostname }) => `${source} ${hostname}`);
    assert.deepEqual(places, [`${volume} ${to}`, `${divergedVolume} ${lost}`]);
    // The kept volume is a working database with the writes that the failover lost.
    const { name } = pgbenchImage();
    const read = `start-postgres >&2 & until psql -h /tmp -U postgres -qAt -c 'select at_ms from marks'; do sleep 0.2; done`;
    const run = ['run', '--rm', '-v', `${divergedVolume}:/var/lib/postgresql/data`, `${lab.registryAddress}/${name}`];
    const kept = new Set(marksIn(await tsctl(cluster, [...run, 'sh', '-c', read], { on: lost })));
    assert.ok(kept.size > 0 && missing.every((atMs) => kept.has(atMs)));
    assert.equal(await databaseHost(), to);
  });
});
