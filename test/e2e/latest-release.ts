/** Three hosts that run the latest release, with a replicated database under load. */
import assert from 'node:assert/strict';
import { outputOf } from '../../deploy/lab/run.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { releases } from '../../proto/testing/releases.ts';
import { audit, deployBank, volume, writesAfter } from './bank.ts';
import { eventually, onHost, tolerateStalls } from './cluster.ts';
import { openInstalledHosts, type InstalledHosts } from './installed-hosts.ts';
import { pgbenchImage } from './pgbench-image.ts';
import { image, skipUpgrade } from './upgrade-scenario.ts';

export const latest = releases.at(-1) ?? assert.fail();
export const upgrade = '$new machine upgrade --monitor 1s --archive new.tar.gz';
export const rollBack = '$new machine upgrade --monitor 1s --rollback $machines';
export const skip = await skipUpgrade(latest, ['restic', 'btrfs', 'sshd']);
const volumeLabels = { 'tallship.copies': '2', 'tallship.copies.interval': '3s', 'tallship.failover': 'auto' };
const web = {
  image,
  init: true,
  environment: { GREETING: '${GREETING:?}' },
  secrets: ['key'],
  deploy: { update_config: { monitor: '100ms' } },
};
const files = {
  ...web,
  volumes: ['files:/files'],
  deploy: { ...web.deploy, placement: { constraints: ['node.hostname==h1'] } },
};
export const shop = { services: { web, files }, secrets: { key: { file: 'secret' } }, volumes: { files: {} } };

export let hosts: InstalledHosts;
/** The acknowledged rows that a failover has lost. No other may be missing. */
export const lostRows: number[] = [];

export const client = async (script: string): Promise<string> => outputOf(script, await hosts.client(script)).trim();
export const onEach = (script: string): Promise<string[]> =>
  Promise.all(
    hosts.cluster.hosts.map(async (host) => (await onHost(hosts.cluster, host, ['sh', '-ec', script])).trim()),
  );
const containers = (): Promise<string[]> =>
  onEach("tsctl ps -q | xargs -r tsctl container inspect --format '{{.Name}} {{.State.Pid}}' | sort");

/** Runs the action, and checks that no container has restarted, and that the database has every row and takes more. */
export async function withoutOutage(action: () => Promise<string>): Promise<string> {
  const running = await containers();
  const output = await action();
  assert.deepEqual(await containers(), running);
  await writesAfter(hosts.cluster, Date.now());
  assert.deepEqual((await audit(hosts.cluster, 0)).missing, lostRows);
  return output;
}

export async function expectFormatVersion(expected: number): Promise<void> {
  assert.equal(await client("$old cluster info --format '{{.FormatVersion}}'"), `${expected}`);
  assert.deepEqual(await onEach('cat /var/lib/tallship/format-version'), Array(3).fill(`${expected}`));
}

export async function listsUnfinishedUpgrade(cli: '$old' | '$new'): Promise<boolean> {
  const { stdout } = await hosts.client(`${cli} status`);
  assert.match(stdout, /problems? found/);
  return stdout.includes('upgrade-unfinished/cluster');
}

export async function freshStandby(): Promise<void> {
  const sinceMs = Date.now();
  await eventually('the standby copy is up to date', async () => {
    const copies: VolumeCopy[] = JSON.parse(await client('$old volume ls --cluster -o json'));
    const standbys = copies.flatMap(({ source, protection }) => (source === volume && protection?.standbys) || []);
    return standbys.some(({ takenAtMs = 0, error }) => takenAtMs > sinceMs && error === '');
  });
}

export async function startRelease(name: string): Promise<void> {
  hosts = await openInstalledHosts(name, latest);
  const { cluster } = hosts;
  await Promise.all([
    pushImage(cluster.lab, pgbenchImage()),
    pushImage(cluster.lab, { name: 'box:1', programs: [], command: ['sleep', '3600'] }),
    tolerateStalls(cluster),
    client(`$old context create lab ssh://root@h1; $old context use lab
        mkdir repository; $old backup configure --on h1 "$PWD/repository"`),
  ]);
  await deployBank(cluster, { volumeLabels, scale: 1, load: '-c 1 -R 2' });
  await writesAfter(cluster, 0);
  await freshStandby();
}

/** Upgrades every host. The release must have deployed `shop`. */
export async function expectFinishedUpgrade(): Promise<void> {
  assert.match(await withoutOutage(() => client(`${upgrade} $machines 2>&1`)), /The upgrade is finished\.$/);
  await expectFormatVersion(formatVersion);
  assert.deepEqual(await onEach('ls -d /usr/lib/tallship*'), Array(3).fill('/usr/lib/tallship'));
  const refusal = await hosts.client(rollBack);
  assert.equal(refusal.code, 1);
  assert.match(refusal.stderr, /root@h1 runs .* keeps no previous release/);
  assert.equal(JSON.parse(await client('$new stack deploy -o json -c shop.yaml shop')).outcome, 'unchanged');
  assert.ok(!(await listsUnfinishedUpgrade('$new')));
  await freshStandby();
}
