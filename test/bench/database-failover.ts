/** Cuts the power of a replicated PostgreSQL under pgbench, with `tallship.failover: fast` beside `auto`. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { VolumeProtection } from '../../proto/gen/tallship/v1/VolumeProtection.ts';
import type { Client } from '../../proto/rpc/index.ts';
import { audit, deployBank, inClient, volume, writesAfter } from '../e2e/bank.ts';
import { converged, eventually, listNodes, managers, openOwnCluster, tsctl, type Cluster } from '../e2e/cluster.ts';
import { pgbenchImage } from '../e2e/pgbench-image.ts';
import { bundleDirectory } from './bench-hosts.ts';
import { countOption, interleaved, Results } from './comparison.ts';
import { pollMs, protectionOf, takenAtMsOf, watchCopies, withControl } from './copy-ages.ts';
import { quantile } from './samples.ts';

/** The role of the manager that runs the database. */
export const parts: readonly string[] = ['follower', 'leader'];
export const options: readonly string[] = ['rounds', 'rate', 'failover'];

const modes = [{ name: 'fast' }, { name: 'auto' }];
const loadMs = 20_000;
/** How long before a copy is expected the cut begins. An arrival is seen up to a poll late, and cutting a link takes time too. */
const cutLeadMs = 2 * pollMs;

/** Puts the database on a manager with that role. */
async function place(cluster: Cluster, role: string): Promise<string> {
  const [{ host: current } = assert.fail()] = await converged(cluster, 'bank_db', 1);
  const nodes = (await listNodes(cluster)).filter(({ manager }) => manager?.leader === (role === 'leader'));
  const hosts = nodes.map(({ description }) => description.hostname);
  const host = hosts.includes(current) ? current : (hosts[0] ?? assert.fail(`no manager is a ${role}`));
  if (host !== current) await tsctl(cluster, ['volume', 'move', volume, host]);
  await writesAfter(cluster, Date.now());
  return host;
}

/** Lets the load run, and returns the ages that the copies reached. The copy from before the load was steady is left out. */
async function watchLoad(control: Client<'Control'>): Promise<number[]> {
  await watchCopies(control, volume, 0);
  return watchCopies(control, volume, loadMs);
}

/** Returns just before a copy is expected to arrive, which is the worst moment. */
async function untilCopyIsDue(control: Client<'Control'>, agesMs: readonly number[]): Promise<void> {
  await watchCopies(control, volume, 0);
  await sleep(Math.max(0, (await takenAtMsOf(control, volume)) + Math.min(...agesMs) - cutLeadMs - Date.now()));
}

async function loseOwner(cluster: Cluster, role: string, add: (row: string, ms: number) => void): Promise<void> {
  const owner = await place(cluster, role);
  const witness = managers.find((host) => host !== owner) ?? assert.fail();
  const [before] = await converged(cluster, 'bank_db', 1);
  // Otherwise the first side would also replay the WAL of pgbench's initialization.
  await inClient(cluster, 'psql', '-c', 'checkpoint');
  const agesMs = await withControl(cluster, witness, watchLoad);
  const [after] = await converged(cluster, 'bank_db', 1);
  assert.equal(after?.task.id, before?.task.id, 'the database was restarted before the power cut');
  await withControl(cluster, witness, (control) => untilCopyIsDue(control, agesMs));
  const cutMs = Date.now();
  // The link goes first, so that no closed connection tells the others.
  await lab.cut(cluster.lab, owner);
  await lab.powerOff(cluster.lab, owner);
  const offMs = Date.now();
  const { atMs, lostMs, snapshotAtMs } = await withControl(cluster, witness, (control) => {
    const findFailover = async (): Promise<VolumeProtection['lastFailover']> => {
      const { lastFailover } = (await protectionOf(control, volume).catch(() => undefined)) ?? {};
      return (lastFailover?.atMs ?? 0) > cutMs ? lastFailover : undefined;
    };
    return lab.until('the volume has failed over', findFailover, { timeoutMs: 120_000, pauseMs: 500 });
  });
  await sleep(3000);
  await writesAfter(cluster, offMs);
  const [successor] = await converged(cluster, 'bank_db', 1, { on: witness });
  const { marks, missing } = await audit(cluster, cutMs);
  const lost = new Set(missing);
  const lastKeptMs = marks.findLast((markMs) => markMs < offMs && !lost.has(markMs)) ?? NaN;
  const lastMs = marks.findLast((markMs) => markMs < offMs) ?? NaN;
  assert.ok(lastMs <= snapshotAtMs + lostMs, 'the reported loss ends before the real one');
  add('age of a copy when it is replaced', quantile(agesMs, 0.5));
  add('oldest copy under load', Math.max(...agesMs));
  add('until the copy is promoted', atMs - cutMs);
  add('until the container runs', (successor?.task.status.atMs ?? NaN) - cutMs);
  add('until the database answers', (marks.find((markMs) => markMs > offMs) ?? NaN) - cutMs);
  add('acknowledged writes lost', lastMs - lastKeptMs);
  add('reported loss', lostMs);
  await lab.heal(cluster.lab);
  await lab.powerOn(cluster.lab, owner, 'agent');
}

export async function run(selected: readonly string[], given: ReadonlyMap<string, string>): Promise<void> {
  const sides = modes.filter(({ name }) => name === (given.get('failover') ?? name));
  assert.ok(sides.length > 0, 'failover must be fast or auto');
  const load = `-c 4${given.has('rate') ? ` -R ${countOption(given, 'rate', 1)}` : ''}`;
  console.log(`pgbench ${load} at scale 5, from a worker. The power is cut when the next copy is due.`);
  const cluster = await openOwnCluster('bench-database', {
    hostCount: 4,
    managerCount: 3,
    programs: bundleDirectory(),
  });
  try {
    await pushImage(cluster.lab, pgbenchImage());
    const volumeLabels = { 'tallship.copies': '2', 'tallship.failover': sides[0]?.name };
    await deployBank(cluster, { volumeLabels, scale: 5, load });
    const results = new Results(sides);
    for (const role of selected.length > 0 ? selected : parts) {
      for (const side of interleaved(sides, countOption(given, 'rounds', 1))) {
        await tsctl(cluster, ['volume', 'update', '--label-add', `tallship.failover=${side.name}`, volume]);
        await loseOwner(cluster, role, (row, ms) => results.add(side, `${role}: ${row}, s`, ms / 1000));
        await eventually('all nodes are back', async () =>
          (await listNodes(cluster)).every(
            ({ status, manager }) => status.state === 'READY' && manager?.reachability !== 'UNREACHABLE',
          ),
        );
      }
    }
    results.print();
  } finally {
    await lab.down(cluster.lab);
  }
}
