/** A trial of the working tree on hosts that run the latest release, its rollback, and the upgrade after it. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { version } from '../../proto/base/version.ts';
import { releases } from '../../proto/testing/releases.ts';
import { audit, writesAfter } from './bank.ts';
import { allReady, converged, eventually, listNodes } from './cluster.ts';
import {
  client,
  expectFinishedUpgrade,
  expectFormatVersion,
  freshStandby,
  hosts,
  latest,
  listsUnfinishedUpgrade,
  lostRows,
  onEach,
  rollBack,
  shop,
  skip,
  startRelease,
  upgrade,
  withoutOutage,
} from './latest-release.ts';

const finishEarly = `until $new node ls | grep -qF ' ${version}'; do sleep 0.5; done; ! $new machine upgrade --finish 2>&1`;
let releasedBuilds: string[];
let backupId: string;

const builds = async (): Promise<string[]> =>
  (await listNodes(hosts.cluster)).map(({ description }) => description.version);

/** Presses Ctrl-C while the command checks the health of its first host, runs `between`, and repeats the command. */
function interruptAndResume(command: string, between = ''): Promise<string> {
  // The redirection of a background job can come after the first `grep`, which must not find the text of an earlier call.
  return client(`: >first.log; set -m; ${command} 2>first.log &
    until grep -q 'checking health' first.log; do kill -0 $! || { cat first.log >&2; exit 1; }; sleep 0.1; done
    kill -INT $!; ! wait $!; grep -q interrupted first.log
    ${between}
    ${command} 2>&1`);
}

describe(`a trial and an upgrade from ${latest} under traffic`, { skip }, () => {
  before(async () => {
    await startRelease('trial');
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
    lostRows.push(...(await audit(cluster, 0)).missing);
    // The record of the failover leaves out the field that the release lacks.
    const volumes = await client('$new volume ls --cluster -o json');
    assert.match(volumes, /"isAutomatic": true/);
    assert.doesNotMatch(volumes, /"isOwnerFenced": true/);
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

  it('upgrades again, finishes, and then has no way back', expectFinishedUpgrade);
});
