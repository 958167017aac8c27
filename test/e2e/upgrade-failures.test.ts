/** The way back from an upgrade that breaks a host, on hosts with systemd. `upgrade-trial.test.ts` has the trial of a release that works. */
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { version } from '../../proto/base/version.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { releases } from '../../proto/testing/releases.ts';
import { currentPrograms, releasePrograms } from './bundles.ts';
import { eventually } from './cluster.ts';
import { skipSystemdHosts, SystemdHosts } from './systemd-hosts.ts';

describe('an upgrade of a cluster with one manager', { skip: skipSystemdHosts }, () => {
  const hosts = new SystemdHosts('upgrade-failures', 3);
  const shell = (script: string): Promise<string> => hosts.client(`set -o pipefail; exec 2>&1; ${script}`);
  const upgrade = 'tsctl machine upgrade --monitor 1s';
  const builds = (): Promise<string> => shell("tsctl node ls --format '{{.Hostname}} {{.EngineVersion}}' | sort");
  const container = (): Promise<string> => hosts.on('vm1', 'pgrep -x busybox');
  const suggested = (output: string, flag: string): string =>
    new RegExp(`\`(tsctl machine upgrade ${flag}.*?)\``).exec(output)?.[1] ?? assert.fail(output);
  let released: string;
  let running: string;

  /** Packs a bundle after running `change` in a copy of it. */
  const pack = (programs: string, file: string, change = 'true'): Promise<string> =>
    shell(
      `rm -rf tallship; cp -R ${dirname(programs)} tallship; (cd tallship; ${change}); tar -c tallship | gzip -1 >${file}`,
    );

  before(async () => {
    await hosts.up();
    await pack(await releasePrograms(releases.at(-1) ?? assert.fail()), 'release.tar.gz');
    await shell(`tsctl machine init --archive release.tar.gz admin@vm1; tsctl machine add --archive release.tar.gz admin@vm2
      tar -C /usr -c bin/busybox | tsctl image import - box; tsctl run -d --init box busybox sleep 9999`);
    [released, running] = [await builds(), await container()];
  });
  after(() => hosts.down());

  for (const program of ['tsagent', 'tsmanager']) {
    it(`is rolled back with the suggested command if the new ${program} does not start`, async () => {
      const breakIt = `printf '#!/bin/sh\\nexit 1\\n' >bin/${program}; sed -i 's/SECONDS + 300/SECONDS + 15/' check-host`;
      await pack(await currentPrograms(), 'broken.tar.gz', breakIt);
      const output = await shell(`! ${upgrade} --timeout 10s --archive broken.tar.gz`);
      assert.match(output, /Not upgraded: admin@vm2/);
      assert.match(await shell(`${suggested(output, '--rollback')} --monitor 1s`), /The upgrade is rolled back/);
      assert.equal(await builds(), released);
      assert.equal(await container(), running);
    });
  }

  it('rolls back only by name if a host was added during the trial', async () => {
    await shell(`${upgrade} --trial; tsctl machine add admin@vm3`);
    const refusal = await shell(`! ${upgrade} --rollback`);
    assert.match(refusal, /admin@vm3 runs .* keeps no previous release/);
    assert.doesNotMatch(refusal, /installing/);
    await shell(`${suggested(refusal, '--rollback')} --monitor 1s`);
    assert.equal(await builds(), `${released}vm3 ${version}\n`);
  });

  it('keeps a trial across a reboot, and finishes it with the command that the status gives', async () => {
    await shell(`${upgrade} --trial`);
    await hosts.shutDown('vm1');
    await hosts.powerOn('vm1');
    let status = '';
    await eventually('the trial is listed', async () =>
      (status = await shell('tsctl status || true')).includes('on trial'),
    );
    const [finish] = /tsctl machine upgrade --finish/.exec(status) ?? assert.fail(status);
    await eventually('vm2 is connected', async () => (await hosts.tryClient('tsctl info --node vm2')).code === 0);
    assert.match(await shell(finish), /The upgrade is finished/);
    assert.equal(await shell("tsctl cluster info --format '{{.FormatVersion}}'"), `${formatVersion}\n`);
    assert.match(await shell(`! ${upgrade} --rollback`), /admin@vm1 runs .* keeps no previous release/);
  });

  it('rolls back a build of the same format version, and leaves no upgrade unfinished', async () => {
    await shell(`${upgrade} --trial --reinstall vm2; ${upgrade} --rollback vm2`);
    assert.match(await shell('tsctl machine upgrade --finish'), /nothing to finish/);
  });

  it('finishes only the named machines, also without a context', async () => {
    await shell(`${upgrade} --trial --reinstall vm2 vm3; tsctl machine upgrade --finish vm2`);
    assert.match(await shell('tsctl status || true'), /on trial on vm3 /);
    await shell('tsctl machine upgrade --finish');
    const output = await shell('tsctl --context default machine upgrade --monitor 1s --reinstall admin@vm1');
    assert.match(output, /The upgrade is finished/);
  });

  it('takes a snapshot before it finishes an interrupted upgrade that has reached every host', async () => {
    await shell(`${upgrade} --trial --reinstall vm2`);
    await hosts.on('vm2', 'rm /usr/lib/tallship.previous/trial; systemctl restart tsagent');
    await eventually('the upgrade is not a trial', async () =>
      (await shell('tsctl status || true')).includes('is not finished on vm2'),
    );
    assert.match(await shell(`${upgrade} --snapshot late.snapshot`), /Nothing to upgrade.*The upgrade is finished/s);
    await shell('test -s late.snapshot');
  });

  it('finishes the upgrade of a host that joins a cluster', async () => {
    await shell(`${upgrade} --trial --reinstall vm3; tsctl machine rm vm3; tsctl machine add admin@vm3`);
    assert.equal(await hosts.on('vm3', 'ls -d /usr/lib/tallship*'), '/usr/lib/tallship\n');
  });
});
