/** A trial of the working tree on hosts that run the latest release, its rollback, and the upgrade. Other files start from earlier releases. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { outputOf } from '../../deploy/lab/run.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { version } from '../../proto/base/version.ts';
import type { VolumeCopy } from '../../proto/gen/tallship/v1/VolumeCopy.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { releases } from '../../proto/testing/releases.ts';
import { audit, deployBank, volume, writesAfter } from './bank.ts';
import { allReady, converged, eventually, listNodes, onHost, tolerateStalls } from './cluster.ts';
import { openInstalledHosts, type InstalledHosts } from './installed-hosts.ts';
import { pgbenchImage } from './pgbench-image.ts';
import { image, skipUpgrade } from './upgrade-scenario.ts';

const latest = releases.at(-1) ?? assert.fail();
const upgrade = '$new machine upgrade --monitor 1s --archive new.tar.gz';
const rollBack = '$new machine upgrade --monitor 1s --rollback $machines';
/** Stores a field that the release lacks. */
const newSetting = '$new cluster update --copy-interval 2s';
const finishEarly = `until $new node ls | grep -qF ' ${version}'; do sleep 0.5; done; ! $new machine upgrade --finish 2>&1`;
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
const shop = { services: { web, files }, secrets: { key: { file: 'secret' } }, volumes: { files: {} } };

let hosts: InstalledHosts;
let releasedBuilds: string[];
let backupId: string;
/** The acknowledged rows that the failover has lost. No other may be missing. */
let lostRows: number[] = [];

const client = async (script: string): Promise<string> => outputOf(script, await hosts.client(script)).trim();
const onEach = (script: string): Promise<string[]> =>
  Promise.all(
    hosts.cluster.hosts.map(async (host) => (await onHost(hosts.cluster, host, ['sh', '-ec', script])).trim()),
  );
const builds = async (): Promise<string[]> =>
  (await listNodes(hosts.cluster)).map(({ description }) => description.version);
const containers = (): Promise<string[]> =>
  onEach("tsctl ps -q | xargs -r tsctl container inspect --format '{{.Name}} {{.State.Pid}}' | sort");

/** Presses Ctrl-C while the command checks the health of its first host, runs `between`, and repeats the command. */
function interruptAndResume(command: string, between = ''): Promise<string> {
  return client(`set -m; ${command} 2>first.log &
    until grep -q 'checking health' first.log; do kill -0 $! || { cat first.log >&2; exit 1; }; sleep 0.1; done
    kill -INT $!; ! wait $!; grep -q interrupted first.log
    ${between}
    ${command} 2>&1`);
}

/** Runs the action, and checks that no container has restarted, and that the database has every row and takes more. */
async function withoutOutage(action: () => Promise<string>): Promise<string> {
  const running = await containers();
  const output = await action();
  assert.deepEqual(await containers(), running);
  await writesAfter(hosts.cluster, Date.now());
  assert.deepEqual((await audit(hosts.cluster, 0)).missing, lostRows);
  return output;
}

async function expectFormatVersion(expected: number): Promise<void> {
  assert.equal(await client("$old cluster info --format '{{.FormatVersion}}'"), `${expected}`);
  assert.deepEqual(await onEach('cat /var/lib/tallship/format-version'), Array(3).fill(`${expected}`));
}

async function listsUnfinishedUpgrade(cli: '$old' | '$new'): Promise<boolean> {
  const { stdout } = await hosts.client(`${cli} status`);
  assert.match(stdout, /problems? found/);
  return stdout.includes('upgrade-unfinished/cluster');
}

async function freshStandby(): Promise<void> {
  const sinceMs = Date.now();
  await eventually('the standby copy is up to date', async () => {
    const copies: VolumeCopy[] = JSON.parse(await client('$old volume ls --cluster -o json'));
    const standbys = copies.flatMap(({ source, protection }) => (source === volume && protection?.standbys) || []);
    return standbys.some(({ takenAtMs = 0, error }) => takenAtMs > sinceMs && error === '');
  });
}

describe(
  `a trial and an upgrade from ${latest} under traffic`,
  { skip: await skipUpgrade(latest, ['restic', 'btrfs', 'sshd']) },
  () => {
    before(async () => {
      hosts = await openInstalledHosts('trial', latest);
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
      releasedBuilds = await builds();
    });
    after(() => hosts?.down());

    it('starts a trial, which resumes after an interruption and keeps the format version', async () => {
      const output = await withoutOutage(() => interruptAndResume(`${upgrade} --trial $machines`, finishEarly));
      assert.match(output, /the upgrade has not reached h\d, h\d;/);
      assert.match(output, /up to date.*The upgrade is not finished/s);
      assert.deepEqual(await builds(), Array(3).fill(version));
      assert.match(await client(`${upgrade} $machines 2>&1`), /Nothing to upgrade.\nThe upgrade is not finished/);
      await expectFormatVersion(releases.length);
      assert.match(await client(`! ${newSetting} 2>&1`), /finish the upgrade first/);
      await eventually('the trial is a risk', async () => await listsUnfinishedUpgrade('$new'));
    });

    it('deploys, scales and backs up during the trial', async () => {
      const output = await client(`echo '${JSON.stringify(shop)}' >shop.yaml; echo hidden >secret
      $new stack env set -p shop GREETING=hello
      $new stack deploy -c shop.yaml shop
      $new service scale shop_web=3
      $new credential create --role deployer --stack shop ci >ci
      $new task exec shop_files sh -c 'echo saved >/files/file'
      $new backup run 2>&1`);
      backupId = /Backup (\w+) is complete/.exec(output)?.[1] ?? assert.fail(output);
      await client(`$new task exec shop_files sh -c 'echo later >/files/file'`);
    });

    it('fails over during the trial', async () => {
      const { cluster } = hosts;
      const [{ host } = assert.fail()] = await converged(cluster, 'bank_db', 1);
      await freshStandby();
      await lab.powerOff(cluster.lab, host);
      await writesAfter(cluster, Date.now() + 1000);
      await lab.powerOn(cluster.lab, host, 'agent');
      lostRows = (await audit(cluster, 0)).missing;
      await freshStandby();
      await allReady(cluster);
      await converged(cluster, 'shop_web', 3);
      assert.deepEqual(await builds(), Array(3).fill(version));
    });

    it('rolls back without the tarball, resumes after an interruption, and loses no write', async () => {
      const output = await withoutOutage(() => interruptAndResume(rollBack));
      assert.match(output, /The upgrade is rolled back/);
      assert.deepEqual(await builds(), releasedBuilds);
      assert.deepEqual(await onEach('ls -d /usr/lib/tallship*'), Array(3).fill('/usr/lib/tallship'));
      assert.match(await client(`${rollBack} 2>&1`), /Nothing to roll back/);
      await expectFormatVersion(releases.length);
    });

    it('leaves the release a healthy cluster with everything from the trial', async () => {
      await freshStandby();
      await eventually('the release finds no problem', async () => (await hosts.client('$old status')).code === 0);
      assert.ok(!(await listsUnfinishedUpgrade('$old')));
      const read = `$old task exec shop_files sh -c 'echo $GREETING; cat /run/secrets/key /files/file'`;
      assert.equal(await client(read), 'hello\nhidden\nlater');
      const services = "TALLSHIP_CREDENTIAL_FILE=ci $old service ls --format '{{.Name}} {{.Replicas}}' | sort";
      assert.equal(await client(services), 'shop_files 1/1\nshop_web 3/3');
      await client(`$old backup restore --force --backup ${backupId} --stack shop`);
      assert.equal(await client(read), 'hello\nhidden\nsaved');
      await client('$old stack env set -p shop GREETING=bye; $old stack deploy -c shop.yaml shop');
      assert.equal(await client(read), 'bye\nhidden\nsaved');
    });

    it('upgrades again, finishes, and then has no way back', async () => {
      assert.match(await withoutOutage(() => client(`${upgrade} $machines 2>&1`)), /The upgrade is finished\.$/);
      await expectFormatVersion(formatVersion);
      assert.deepEqual(await onEach('ls -d /usr/lib/tallship*'), Array(3).fill('/usr/lib/tallship'));
      const refusal = await hosts.client(rollBack);
      assert.equal(refusal.code, 1);
      assert.match(refusal.stderr, /root@h1 runs .* keeps no previous release/);
      assert.equal(JSON.parse(await client('$new stack deploy -o json -c shop.yaml shop')).outcome, 'unchanged');
      await client(newSetting);
      assert.ok(!(await listsUnfinishedUpgrade('$new')));
      await freshStandby();
    });
  },
);
