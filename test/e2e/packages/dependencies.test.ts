import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { natsServerNeed } from '../../../cli/machine/checks/nats-server.ts';
import { installScript } from '../../../cli/machine/installer.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { projectDirectory } from '../../tidy/sources.ts';
import { OverlayHost } from './overlay-host.ts';

const policy = '/var/cache/tallship-test/old/usr/share/selinux/default/base.pp.bz2';
const needs = (...programs: string[]): { skip: string | false } => ({
  skip: skipUnless(
    ['systemctl', ...programs].every(findProgram),
    `these are not all installed: systemctl ${programs.join(' ')}`,
  ),
});

/** A host with the installer's scripts in /srv, and no nats-server or haproxy. */
async function openHost(t: TestContext): Promise<OverlayHost> {
  const host = new OverlayHost();
  t.after(() => host.close());
  mkdirSync(host.files, { recursive: true });
  for (const name of ['install', 'install-packages', 'check-host', 'configure-host', 'packages', 'agent.yaml'])
    cpSync(join(projectDirectory, 'deploy', name), join(host.files, name));
  await host.start();
  await host.shell(
    'cp /mnt/* /srv; rm -f /usr/sbin/nats-server /usr/bin/nats-server /usr/local/bin/nats-server /usr/sbin/haproxy',
  );
  return host;
}

/** Makes a repository of packages that each have a service, which they start if the policy allows it. */
const aptRepository = (...names: string[]): string => String.raw`
  rm -rf /etc/apt/sources.list.d/* /var/lib/apt/lists/* /var/lib/dpkg/triggers/File; : >/var/lib/dpkg/status
  mkdir -p /srv/repository; cd /srv/repository; : >Packages
  for name in ${names.join(' ')}; do
    mkdir -p $name/DEBIAN $name/usr/lib/systemd/system; touch $name/usr/lib/systemd/system/$name.service
    printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: empty\n' $name >$name/DEBIAN/control
    printf '#!/bin/sh\n[ ! -e /usr/sbin/policy-rc.d ] || policy-rc.d %s start || exit 0\necho %s >>/run/started\n' $name $name >$name/DEBIAN/postinst
    chmod 755 $name/DEBIAN/postinst; dpkg-deb -b $name >/dev/null
    { cat $name/DEBIAN/control; echo "Filename: ./$name.deb"; echo "Size: $(stat -c %s $name.deb)"
      echo "SHA256: $(sha256sum <$name.deb | cut -c -64)"; echo; } >>Packages
  done
  echo 'deb [trusted=yes] copy:/srv/repository ./' >/etc/apt/sources.list; cd /`;

test('apt: waits for each lock, and installs what the repositories have', needs('python3'), async (t) => {
  const host = await openHost(t);
  await host.shell(`${aptRepository('tool')}; printf 'host tool\\nhost nats-server\\n' >/srv/packages`);
  assert.equal(await natsServerNeed({ run: (script) => host.shell(script) }), 'missing');
  // Holds the lock until the installer says that it waits.
  const holder = `import fcntl, subprocess, sys
lock = open(sys.argv[1], "w"); fcntl.lockf(lock, fcntl.LOCK_EX)
installer = subprocess.Popen(["bash", "/srv/install-packages"], stdout=subprocess.PIPE, text=True)
for line in installer.stdout:
    print(line, end="")
    if line.startswith("waiting"): lock.close()
sys.exit(installer.wait())`;
  for (const lock of ['lib/apt/lists/lock', 'lib/dpkg/lock-frontend', 'lib/dpkg/lock', 'cache/apt/archives/lock']) {
    const output = await host.shell(
      `python3 -c '${holder}' /var/${lock}; dpkg-query -W tool; dpkg --purge tool >/dev/null`,
    );
    assert.match(output, /waiting for another package manager.*repositories: nats-server\ntool\t1$/s, lock);
  }
});

test("apt: holds back its own services, but not those of cloud-init's packages", needs(), async (t) => {
  const host = await openHost(t);
  await host.shell(
    `${aptRepository('haproxy', 'nats-server', 'nginx')}; printf 'host %s\\n' haproxy nats-server >/srv/packages`,
  );
  assert.equal(await natsServerNeed({ run: (script) => host.shell(script) }), undefined);
  assert.equal(await host.shell('ls /var/lib/apt/lists'), '');
  await host.shell(`apt-get -qq update
    apt-get -y -o DPkg::Pre-Invoke::='touch /run/busy; until grep -qs waiting /run/output; do sleep 0.1; done' install nginx &
    until [ -e /run/busy ]; do kill -0 $!; sleep 0.1; done
    bash /srv/install-packages >/run/output; wait; dpkg-query -W nats-server nginx; test ! -e /usr/sbin/policy-rc.d`);
  assert.equal(
    await host.shell('cat /run/started; grep disable /run/systemctl.log'),
    'nginx\n-q disable haproxy.service\n-q disable nats-server.service',
  );
});

test('apt: waits for cloud-init, unless cloud-init runs the installer', needs(), async (t) => {
  const host = await openHost(t);
  await host.shell(String.raw`${aptRepository('tool')}; echo host tool >/srv/packages; mkdir /run/cloud-init
    printf '#!/bin/sh\n[ $1 != list-jobs ] || ! rm /run/job 2>/dev/null || echo 1 cloud-final.service start running\n' >/usr/bin/systemctl
    printf '#!/bin/sh\nbash /srv/install-packages\ntrue\n' >/srv/cloud-init; chmod +x /srv/cloud-init`);
  assert.equal(
    await host.shell('touch /run/job; /srv/cloud-init; dpkg --purge tool >/dev/null'),
    'installing packages: tool',
  );
  assert.match(await host.shell('touch /run/job; bash /srv/install-packages'), /waiting for cloud-init/);
});

test(
  'dnf: installs the packages of Rocky and Alma 9, without those of EPEL',
  needs('dnf', 'rpmbuild', 'createrepo_c'),
  async (t) => {
    const names =
      'ca-certificates catatonit conmon conntrack-tools containers-common crun e2fsprogs haproxy iproute iptables-nft libatomic nftables rsync wireguard-tools xz';
    const host = await openHost(t);
    await host.shell(String.raw`rm /usr/bin/apt-get; mkdir -p /etc/yum.repos.d /etc/dnf/vars; echo 9 >/etc/dnf/vars/releasever
    { printf 'Name: all\nVersion: 1\nRelease: 1\nSummary: empty\nLicense: none\nBuildArch: noarch\n%%description\n'
      for name in ${names}; do printf '%%package -n %s\nSummary: empty\n%%description -n %s\n%%files -n %s\n' $name $name $name; done
    } >/srv/all.spec
    rpmbuild --quiet -bb --define '_rpmdir /srv/repository' /srv/all.spec; createrepo_c -q /srv/repository
    printf '[local]\nname=local\nbaseurl=file:///srv/repository\ngpgcheck=0\n' >/etc/yum.repos.d/local.repo`);
    assert.equal(await natsServerNeed({ run: (script) => host.shell(script) }), 'missing');
    assert.match(
      await host.shell('bash /srv/install-packages'),
      /repositories: nats-server libisal or isa-l btrfs-progs restic$/,
    );
    assert.equal(await host.shell(String.raw`rpm -qa --qf '%{NAME}\n' | sort | xargs`), names);
    assert.match(
      await host.shell('bash /srv/check-host'),
      /^note: without nats-server this host can only be a worker.*without haproxy/s,
    );
    await host.shell('cp /bin/true /usr/local/bin/nats-server');
    assert.equal(await natsServerNeed({ run: (script) => host.shell(script) }), undefined);
  },
);

test("apt: installs GNU's coreutils on a host that has only Rust's", needs(), async (t) => {
  const host = await openHost(t);
  await host.shell(`${aptRepository('gnu-coreutils')}; : >/srv/packages`);
  assert.equal(await host.shell('bash /srv/install-packages'), 'all packages are installed');
  await host.shell(String.raw`printf '#!/bin/sh\necho "sync (uutils coreutils)"\n' >/usr/bin/sync
    bash /srv/install-packages; dpkg-query -W gnu-coreutils`);
});

test('dnf: installs tar before the upload is unpacked, and reads none of the upload', needs(), async (t) => {
  const host = await openHost(t);
  await host.shell(String.raw`cd /srv; mkdir tallship
    echo mkdir /usr/lib/tallship >tallship/install; tar -czf upload tallship; mv /usr/bin/tar .
    printf '#!/bin/sh\ncat >/dev/null; mv /srv/$3 /usr/bin\n' >/usr/local/bin/dnf; chmod +x /usr/local/bin/dnf`);
  await host.shell(`exec </srv/upload; ${installScript('digest')}`);
  assert.equal(await host.shell('cat /usr/lib/tallship/archive.sha256'), 'digest');
});

test('the installer refuses an old glibc or another C library before it changes anything', needs(), async (t) => {
  const host = await openHost(t);
  // A bundle without programs stops the installer at its next check.
  const install = (getconf: string): Promise<string> =>
    host.shell(`mkdir -p /srv/bin; printf '#!/bin/sh\\n${getconf}\\n' >/usr/bin/getconf
      bash /srv/install 2>&1 || echo "exit $?"; test ! -e /usr/lib/tallship`);
  for (const version of ['2.9', '2.31'])
    assert.match(
      await install(`echo glibc ${version}`),
      new RegExp(`^Tallship needs glibc 2.34 .* has glibc ${version}\\nexit 1$`),
    );
  assert.match(await install('exit 1'), /^Tallship needs glibc 2.34 .* has no glibc\nexit 1$/);
  for (const version of ['2.34', '2.100'])
    assert.match(await install(`echo glibc ${version}`), /^these programs do not run/);
});

const hasPolicy = existsSync(policy) && findProgram('setfiles') && findProgram('semodule_unpackage');
test(
  'SELinux: the programs get a type that systemd may start',
  { skip: skipUnless(hasPolicy, 'run test/install-programs') },
  async (t) => {
    const host = await openHost(t);
    // restorecon does nothing while SELinux is off; setfiles applies the same rules regardless, but not across an overlay.
    const labels =
      await host.shell(String.raw`cd /srv; mount --mkdir -t tmpfs tmpfs /usr/lib/tallship; mkdir /usr/lib/tallship/bin; cp agent.yaml /usr/lib/tallship
    touch /usr/lib/tallship/bin/tsagent /usr/lib/tallship/bin/node
    python3 -c 'import bz2, sys; sys.stdout.buffer.write(bz2.open("${policy}").read())' >base.pp
    semodule_unpackage base.pp base.mod all.fc; grep ^/ all.fc >base.fc
    printf '#!/bin/sh\nshift; exec setfiles -m -F /srv/base.fc "$@"\n' >/usr/local/bin/restorecon
    chmod +x /usr/local/bin/restorecon; ln -s /bin/true /usr/local/bin/selinuxenabled
    sh configure-host
    python3 -c 'import os, sys; [print(os.getxattr(path, "security.selinux")) for path in sys.argv[1:]]' /usr/lib/tallship/bin/*`);
    assert.deepEqual(labels.match(/\w+_t\b/g), ['bin_t', 'bin_t']);
  },
);
