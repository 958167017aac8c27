/** A replicated PostgreSQL under pgbench: turned on for an existing volume, moved, and failed over after a power failure. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { converged, deploy, eventually, openOwnCluster, tolerateStalls, tsctl, type Cluster } from './cluster.ts';
import { pgbenchImage } from './pgbench-image.ts';

const volume = 'bank_data';
const labels = { 'tallship.copies': '2', 'tallship.copies.interval': '3s', 'tallship.failover': 'auto' };

/** Each mark is a row that holds its own time. The client logs those that the server has acknowledged. */
const client = `
  until pgbench -iq && psql -c 'create table marks (at_ms bigint)'; do sleep 0.2; done
  while sleep 0.1; do pgbench -n -c 2 -R 50 -T 999 "$SERVER"; done >/dev/null 2>&1 &
  while sleep 0.1; do
    printf '%s\\n' 'insert into marks values (extract(epoch from clock_timestamp()) * 1000) returning at_ms \\watch 0.05' | psql -qAt "$SERVER"
  done >>/tmp/acknowledged`;

let cluster: Cluster;

function deployBank(volumeLabels: object): Promise<string> {
  const image = `${lab.registryAddress}/${pgbenchImage().name}`;
  const on = (constraint: string): object => ({ placement: { constraints: [constraint] } });
  const db = {
    image,
    environment: { POSTGRES_PASSWORD: 'example' },
    stop_signal: 'SIGINT',
    volumes: ['data:/var/lib/postgresql/data'],
    deploy: { ...on('node.hostname != h1'), update_config: { monitor: '200ms' } },
  };
  // Without the timeouts, a client would wait for minutes on its connection to a host that is gone.
  const connection = { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: 'example', PGCONNECT_TIMEOUT: '2' };
  const load = {
    image,
    init: true,
    command: ['sh', '-c', client.replaceAll('$', '$$$$')],
    environment: { ...connection, SERVER: 'tcp_user_timeout=3000 keepalives_idle=1 keepalives_interval=1' },
    deploy: on('node.hostname == h1'),
  };
  return deploy(cluster, 'bank', { services: { db, load }, volumes: { data: { labels: volumeLabels } } });
}

const inClient = (...command: string[]): Promise<string> => tsctl(cluster, ['task', 'exec', 'bank_load', ...command]);
const numbersIn = (text: string): number[] => text.match(/^\d{13}$/gm)?.map(Number) ?? [];
const acknowledged = async (): Promise<number[]> => numbersIn(await inClient('cat', '/tmp/acknowledged'));
const databaseHost = async (): Promise<string> => (await converged(cluster, 'bank_db', 1))[0]?.host ?? '';

async function copies(): Promise<VolumeCopy[]> {
  return JSON.parse(await tsctl(cluster, ['volume', 'ls', '--cluster', '-o', 'json']));
}

async function writesAfter(atMs: number): Promise<void> {
  await eventually('the database takes writes', async () => ((await acknowledged()).at(-1) ?? 0) > atMs);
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

/** The acknowledged marks that the database lacks, and the longest time without a write since `sinceMs`. */
async function audit(sinceMs: number): Promise<{ missing: number[]; pauseMs: number }> {
  const marks = await acknowledged();
  const stored = new Set(numbersIn(await inClient('psql', '-qAt', '-c', 'select at_ms from marks')));
  const pauses = marks.map((atMs, index) => (atMs > sinceMs ? atMs - (marks[index - 1] ?? atMs) : 0));
  return { missing: marks.filter((atMs) => !stored.has(atMs)), pauseMs: Math.max(...pauses) };
}

describe('a replicated database', () => {
  before(async () => {
    cluster = await openOwnCluster('failover', { hostCount: 3, managerCount: 3 });
    await Promise.all([pushImage(cluster.lab, pgbenchImage()), tolerateStalls(cluster)]);
    await deployBank({});
    await writesAfter(0);
  });
  after(() => lab.down(cluster.lab));

  it('gets a standby copy when the labels are added to its volume', async () => {
    assert.match(await deployBank(labels), /volume bank_data: tallship.copies: unset -> 2/);
    const standby = await freshStandby();
    const table = await tsctl(cluster, ['volume', 'ls', '--cluster']);
    assert.match(table, new RegExp(`^${volume} +h[23] +active +bank_db +${standby} \\(.* ago\\)$`, 'm'));
    await writesAfter(Date.now());
  });

  it('moves under load without losing a write, and the old host keeps a standby copy', async (t) => {
    const [from, startMs] = [await databaseHost(), Date.now()];
    const to = from === 'h2' ? 'h3' : 'h2';
    await tsctl(cluster, ['volume', 'move', volume, to]);
    assert.equal(await databaseHost(), to);
    await writesAfter(Date.now());
    const { missing, pauseMs } = await audit(startMs);
    assert.deepEqual(missing, []);
    t.diagnostic(`the move stopped writes for ${pauseMs} ms`);
    assert.equal(await freshStandby(), from);
  });

  it('fails over without a command, and loses only the reported interval', async (t) => {
    const [lost, cutMs] = [await databaseHost(), Date.now()];
    await lab.powerOff(cluster.lab, lost);
    await writesAfter(Date.now());
    const { protection } = (await copies()).find((copy) => copy.source === volume && copy.protection) ?? {};
    const { from, to, isAutomatic, snapshotAtMs, lostMs, divergedVolume } = protection?.lastFailover ?? assert.fail();
    assert.deepEqual([from, to, isAutomatic], [lost, await databaseHost(), true]);
    const { missing, pauseMs } = await audit(cutMs);
    t.diagnostic(
      `writes resumed after ${pauseMs} ms; ${missing.length} marks were lost, within a reported ${lostMs} ms`,
    );
    // A mark's time precedes its commit, so the one that was in progress at the snapshot may be older.
    const unreported = missing.filter(
      (atMs, index) => (atMs < snapshotAtMs && index > 0) || atMs > snapshotAtMs + lostMs,
    );
    assert.deepEqual(unreported, []);
    assert.equal(await inClient('pg_amcheck', '--install-missing', '--heapallindexed', 'postgres'), '');
    const sums = 'select (select sum(abalance) from pgbench_accounts) = (select sum(bbalance) from pgbench_branches)';
    assert.equal((await inClient('psql', '-qAt', '-c', sums)).trim(), 't');

    await lab.powerOn(cluster.lab, lost, 'agent');
    assert.equal(await freshStandby(), lost);
    const places = (await copies()).map(({ source, hostname }) => `${source} ${hostname}`);
    assert.deepEqual(places, [`${volume} ${to}`, `${divergedVolume} ${lost}`]);
    // The kept volume is a working database with the writes that the failover lost.
    const { name } = pgbenchImage();
    const read = `start-postgres >&2 & until psql -h /tmp -U postgres -qAt -c 'select at_ms from marks'; do sleep 0.2; done`;
    const run = ['run', '--rm', '-v', `${divergedVolume}:/var/lib/postgresql/data`, `${lab.registryAddress}/${name}`];
    const kept = new Set(numbersIn(await tsctl(cluster, [...run, 'sh', '-c', read], { on: lost })));
    assert.ok(kept.size > 0 && missing.every((atMs) => kept.has(atMs)));
    assert.equal(await databaseHost(), to);
  });
});
