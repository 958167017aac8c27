import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { natsRelease } from '../../../proto/rpc/nats-server.ts';
import { releases } from '../../../proto/testing/releases.ts';
import { releasePrograms } from '../bundles.ts';
import { eventually } from '../cluster.ts';
import { shellBlock } from '../guides/reader.ts';
import { skipSystemdHosts, SystemdHosts } from '../systemd-hosts.ts';
import { bootWithMirror, mirrors, withMirror } from './hosts.ts';

describe('installations on Ubuntu-like hosts', { skip: skipSystemdHosts }, () => {
  const hosts = new SystemdHosts('installs', 2, 'ubuntu-like');
  const shell = (script: string, mirror = mirrors.forClient): Promise<string> =>
    hosts.client(withMirror(mirror, script));
  const image = '10.88.0.1:5000/box';
  const noNatsServer = 'test ! -e /usr/local/lib/tallship-nats; ! command -v nats-server';
  const failures = [
    [mirrors.down, /cannot download http:\S+: .*refused/i],
    [mirrors.altered, /does not match its pinned checksum/],
  ] as const;

  before(async () => {
    await bootWithMirror(hosts);
    const bundle = dirname(await releasePrograms(releases.at(-1) ?? assert.fail()));
    await hosts.client(`tar -C ${bundle} --transform 's/^[.]/tallship/S' -c . | gzip -1 >release.tar.gz`);
  });
  after(() => hosts.down());

  it('change nothing on a manager if the download of nats-server fails or was altered', async () => {
    for (const [mirror, cause] of failures) {
      const output = await shell('! tsctl machine init admin@vm1', mirror);
      assert.match(output, cause);
      assert.match(output, /vm1 cannot be a manager without nats-server, so nothing was changed/);
    }
    await hosts.on('vm1', `test ! -e /usr/lib/tallship; ${noNatsServer}`);
  });

  it('set up the latest release, with a worker that gets no nats-server', async () => {
    await shell('tsctl machine init --dispatcher-heartbeat 10s --archive release.tar.gz admin@vm1');
    const refusal = await shell('! tsctl machine add admin@vm2');
    assert.match(refusal, /vm1 cannot reach this host .*allow inbound 2377,2378\/tcp/);
    const [, advice] = /ufw may be the cause: .*`(.*)`/.exec(refusal) ?? assert.fail(refusal);
    for (const host of hosts.names) await shell(`ssh admin@${host} '${advice}'`);
    const output = await shell('tsctl machine add --archive release.tar.gz admin@vm2', mirrors.down);
    assert.match(output, /vm2: warning: cannot download .*can only be a worker/s);
    assert.doesNotMatch(output, /reachability/);
    assert.match(await shell('! tsctl node promote vm2'), /without nats-server/);
  });

  it('upgrade while a container runs, and supply a missing or outdated nats-server', async () => {
    await hosts.on(
      'vm1',
      'cd /usr/local/lib/tallship-nats; mv v* v2.9.0; ln -sf $PWD/v2.9.0/nats-server /usr/local/bin',
    );
    await shell(
      `tar -C /usr -c bin/busybox | tsctl image import - ${image}; tsctl run -d --init ${image} busybox sleep 9999`,
    );
    const container = await hosts.on('vm1', 'pgrep -x busybox');
    await shell('tsctl machine upgrade --monitor 2s');
    assert.equal(await hosts.on('vm1', 'pgrep -x busybox'), container);
    for (const host of hosts.names)
      assert.equal(await hosts.on(host, 'ls /usr/local/lib/tallship-nats'), `${natsRelease.version}\n`);
    assert.match(await shell('tsctl machine upgrade', mirrors.down), /Nothing to upgrade/);
  });

  it('download nats-server on the host when the plain installer runs', async () => {
    await hosts.on(
      'vm2',
      'rm -r /usr/local/bin/nats-server /usr/local/lib/tallship-nats; cp -a /usr/lib/tallship /srv',
    );
    const install = (mirror: string): Promise<string> => hosts.on('vm2', withMirror(mirror, '/srv/tallship/install'));
    assert.match(await install(mirrors.altered), /pinned checksum.*can only be a worker.*Tallship is running/s);
    await hosts.on('vm2', noNatsServer);
    assert.doesNotMatch(await install(mirrors.forHosts), /warning|only be a worker/);
  });

  it('promote the worker', async () => {
    await eventually('vm2 can be promoted', async () => (await shell('tsctl node promote vm2')) !== '');
    await eventually('vm2 runs NATS', async () => (await hosts.on('vm2', 'pgrep -cx nats-server')) === '2\n');
    await eventually('vm2 is a manager', async () => /Reachable/.test(await shell('tsctl node ls')));
  });

  it('reopen a closed port with the command that the doctor gives', async () => {
    await hosts.on('vm2', 'ufw delete allow 2377,2378,4222,6222/tcp');
    const report = await shell('tsctl doctor || true');
    const [, advice] = /ufw may be the cause: .*`(.*)`/.exec(report) ?? assert.fail(report);
    for (const host of hosts.names) await shell(`ssh admin@${host} '${advice}'`);
    assert.doesNotMatch(await shell('tsctl doctor'), /unreachable|ufw may be/);
  });

  it("move a volume with a file name that Rust's coreutils refuse", async () => {
    const file = String.raw`/var/lib/tallship/volumes/names/_data/caf$'\xe9'`;
    await shell(`ssh admin@vm1 tsctl image save ${image} | ssh admin@vm2 tsctl image load`);
    await shell(`tsctl service create --name names --init --no-resolve-image --update-monitor 1s \
        --constraint node.hostname==vm1 --mount src=names,dst=/data ${image} busybox sleep 9999
      tsctl service update --constraint-rm node.hostname==vm1 names`);
    await hosts.on('vm1', `echo kept >${file}`);
    await shell('tsctl volume move names vm2');
    assert.equal(await hosts.on('vm2', `cat <${file}`), 'kept\n');
  });

  it("resolve containers' names through systemd-resolved", async () => {
    await hosts.on('vm1', 'echo 10.88.0.1 only-resolved.test >>/etc/hosts');
    await shell('tsctl network create -d overlay --attachable own');
    for (const network of ['bridge', 'own']) {
      const lookUp = `tsctl run --rm --network ${network} ${image} busybox nslookup -type=a only-resolved.test`;
      assert.match(await hosts.on('vm1', lookUp), /^Address: 10\.88\.0\.1$/m, network);
    }
  });

  it("store a hook's token with the manual's command, and replace it", async () => {
    const [command] = shellBlock('reference/floating-ip.md', 'tsctl machine ssh').split('\n');
    for (const token of ['first', 'second']) await shell(`echo ${token} >token.txt; ${command}`);
    assert.equal(await hosts.on('vm1', 'cd /etc/tallship/hook-tokens; stat -c %a hetzner; cat *'), '600\nsecond\n');
  });

  it('give sudo-rs its password', async () => {
    await hosts.on('vm2', `echo admin:secret | chpasswd; echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin`);
    const upgrade = 'tsctl machine upgrade --reinstall --monitor 2s vm2';
    assert.match(await shell(`! ${upgrade}`), /sudo needs a password/);
    assert.match(await shell(`! TALLSHIP_SUDO_PASSWORD=wrong ${upgrade}`), /cannot become root: \S/);
    await shell('tsctl node demote vm2');
    await eventually('vm2 is a worker', async () => !/Reachable/i.test(await shell('tsctl node ls')));
    assert.match(await shell(`TALLSHIP_SUDO_PASSWORD=secret ${upgrade}`), /: upgraded$/m);
  });
});
