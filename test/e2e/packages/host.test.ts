import assert from 'node:assert/strict';
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { after, afterEach, before, describe, it } from 'node:test';
import { writeHostTarball } from '../../../cli/distribution/host-tarball.ts';
import { run } from '../../../deploy/lab/run.ts';
import { version } from '../../../proto/base/version.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { projectDirectory } from '../../tidy/sources.ts';

const skip = skipUnless(findProgram('systemctl'), 'the package systemd is not installed');
const options = { timeoutMs: 200_000 };
const unitLink = '/etc/systemd/system/multi-user.target.wants/tsagent.service';
const installDeb = 'dpkg --no-triggers -i /mnt/tallship.deb';
let directory: string;
let host: ChildProcessByStdio<Writable, Readable, null>;

async function shell(script: string): Promise<string> {
  const enter = ['-t', String(host.pid), '-m', '-n', 'chroot', join(directory, 'root')];
  const command = ['env', '-i', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin', 'sh', '-ec', script];
  return (await run('nsenter', [...enter, ...command], options)).trim();
}

async function expectInstalled(unit: RegExp): Promise<void> {
  assert.equal(await shell('tsctl --version'), version);
  assert.equal(await shell('id -u tallship-manager; id -Gn tallship-manager'), '65523\ntallship-manager');
  assert.match(await shell(`readlink -e ${unitLink}`), unit);
  await shell(`test -e "$(dirname "$(readlink -e ${unitLink})")/tallship-shutdown.service"`);
  assert.match(await shell('cat /run/systemctl.log'), /restart tsagent/);
  assert.equal(await shell('find /usr/lib/tallship ! -user root -o ! -perm -o+r -o -perm /go+w'), '');
  assert.equal(await shell('readlink -e /usr/local/bin/docker'), '/usr/lib/tallship/docker-shim');
}

async function expectRemoved(): Promise<void> {
  assert.equal(await shell(`ls -d /usr/lib/tallship /usr/bin/tsctl /usr/local/bin/docker ${unitLink} || true`), '');
  assert.match(await shell('cat /etc/tallship/agent.yaml'), /^# edited$/m);
}

describe('host packages', { skip }, () => {
  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'tallship-packages-'));
    const files = join(directory, 'files');
    const tarball = join(directory, 'tallship.tar.gz');
    const architecture = process.arch === 'arm64' ? 'arm64' : 'amd64';
    mkdirSync(files);
    await writeHostTarball(architecture, tarball);
    await Promise.all([
      run(
        join(projectDirectory, 'deploy/debian/build'),
        [tarball, architecture, join(files, 'tallship.deb'), '-Znone'],
        options,
      ),
      run('tar', ['-xf', tarball, '-C', files], options),
    ]);
    await run('chown', ['-R', 'nobody', files]);
    host = spawn('unshare', ['-m', '-n', join(import.meta.dirname, 'overlay-host'), directory], {
      env: { ...process.env, NODE: process.execPath },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    await once(host.stdout, 'readable');
    assert.equal(String(host.stdout.read()), 'ready\n');
    await shell('mkdir -p /var/lib/tallship/volumes; echo rows >/var/lib/tallship/volumes/data; : >/run/systemctl.log');
  });

  afterEach(async () => {
    assert.equal(await shell('cat /var/lib/tallship/volumes/data'), 'rows');
    assert.doesNotMatch(await shell('cat /run/systemctl.log; : >/run/systemctl.log'), /tallship-shutdown/);
  });

  after(async () => {
    host.stdin.end();
    if ((host.exitCode ?? host.signalCode) === null) await once(host, 'exit');
    rmSync(directory, { recursive: true });
  });

  it('without apt, the installer names everything that is missing and installs nothing', async (t) => {
    const hidden = (await shell('which apt-get dpkg-query conmon rsync')).replaceAll('\n', ' ');
    await shell(`for file in ${hidden}; do mv $file $file.hidden; done`);
    t.after(() => shell(`for file in ${hidden}; do mv $file.hidden $file; done`));
    assert.match(await shell('! /mnt/tallship/install 2>&1'), /lacks:\n {2}conmon .*\n {2}rsync .*\nInstall/);
    await shell('test ! -e /usr/lib/tallship');
  });

  it('the tarball installs and uninstalls', async () => {
    await shell('umask 077; /mnt/tallship/install; getent group tallship');
    await expectInstalled(/^\/etc\//);
    assert.match(await shell('cat /etc/tallship/agent.yaml'), /^socketGroup: tallship$/m);
    await shell('echo "# edited" >>/etc/tallship/agent.yaml; /usr/lib/tallship/install --remove');
    await expectRemoved();
  });

  it("the Debian package replaces a tarball installation, and leaves the host's nats-server alone", async () => {
    await shell(`/mnt/tallship/install; touch /usr/lib/tallship/bin/old.js; : >/run/systemctl.log; ${installDeb}`);
    await expectInstalled(/^\/usr\/lib\//);
    await shell('test ! -e /usr/lib/tallship/bin/old.js');
    assert.doesNotMatch(await shell('cat /run/systemctl.log'), /(stop|disable) nats/);
    assert.match(await shell('! /mnt/tallship/install 2>&1'), /installed from a Debian package/);
  });

  it('the Debian package upgrades, and a purge keeps settings and data', async () => {
    await shell(installDeb);
    await expectInstalled(/^\/usr\/lib\//);
    await shell('dpkg --no-triggers --purge tallship');
    await expectRemoved();
  });

  it("disables a nats-server that came as a dependency, and keeps the host's docker", async () => {
    await shell(`dpkg --no-triggers --purge nats-server; : >/run/systemctl.log; cp /bin/true /usr/local/bin/docker`);
    await shell('dpkg --no-triggers --ignore-depends=nats-server -i /mnt/tallship.deb');
    assert.match(await shell('cat /run/systemctl.log'), /disable nats-server.*stop nats-server/s);
    await shell('dpkg --no-triggers --remove tallship; cmp /bin/true /usr/local/bin/docker');
  });
});
