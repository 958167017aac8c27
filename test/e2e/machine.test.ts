import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { eventually, waitLimitMs, type Node } from './cluster.ts';

/** Lab hosts come with an agent and without systemd, so installation and upgrades are left to test/vm. */

const programs = process.env['TALLSHIP_TEST_BUNDLE'];
const name = `${process.env['TALLSHIP_TEST_LAB'] ?? 'e2e'}-mach`;
const hosts = lab.describeLab({ name, hostCount: 4, managerCount: 1, ...(programs && { programs }) }, undefined);

/** /run and /etc are private to each host. */
const privateHome = `mkdir -p /run/home/.ssh /run/sshd; cd /run/home/.ssh
  sed -i 's|^root:.*|root:*:0:0::/run/home:/bin/sh|' /etc/passwd
  ssh-keygen -q -t ed25519 -N '' -f id_ed25519; cat id_ed25519.pub`;
const startSshd = `cat >authorized_keys
  "$(command -v sshd)" -f /dev/null -h "$PWD/id_ed25519" -o SetEnv=PATH="$PATH"`;

const on = (host: string, script: string, input = ''): Promise<string> =>
  lab.exec(hosts, host, ['sh', '-ec', script], { input });

/** Whiteouts in the host's own mount namespace hide the program, and the package managers that could offer it. */
const hideNatsServer = `mkdir /run/hidden; for name in nats-server apt-get dnf; do mknod /run/hidden/$name c 0 0; done
  for path in /usr/sbin /usr/bin; do mount -t overlay -o lowerdir=/run/hidden:$path overlay $path; done`;

/** Nothing listens there, so tsctl cannot supply nats-server. */
const deadMirror = 'TALLSHIP_NATS_MIRROR=http://127.0.0.1:1';

async function restartAgent(host: string): Promise<void> {
  await on(host, 'pid=$(cat /run/lab/agent.pid); kill -9 $pid; while [ -e /proc/$pid ]; do sleep 0.1; done');
  await lab.waitForAgent(hosts, host);
}

async function client(line: string, code = 0): Promise<string> {
  const command = ['env', '-u', 'XDG_CONFIG_HOME', 'HOME=/run/home', deadMirror, 'sh', '-c', `tsctl ${line} 2>&1`];
  const result = await lab.execResult(hosts, lab.routerName, command, { timeoutMs: waitLimitMs });
  assert.equal(result.code, code, result.stdout);
  return result.stdout;
}

describe('tsctl machine over SSH', { skip: skipUnless(findProgram('sshd'), 'sshd is not installed') }, () => {
  before(async () => {
    await lab.down(hosts);
    await lab.up(hosts, 'agent');
    const key = await on(lab.routerName, privateHome);
    for (const host of ['h1', 'h2', 'h3', 'h4']) {
      const hostKey = await on(host, `${privateHome}\n${startSshd}`, key);
      await on(lab.routerName, 'cat >>/run/home/.ssh/known_hosts', `${host} ${hostKey.trim()}\n`);
      await lab.waitForAgent(hosts, host);
    }
    await pushImage(hosts, { name: 'test/idle:1', programs: [], command: ['sleep', '600'] });
  });
  after(() => lab.down(hosts));

  it("the installer's last step runs a container and an exec, and leaves nothing", async () => {
    const check = `bash ${import.meta.dirname}/../../deploy/check-host --run`;
    assert.doesNotMatch(await on('h1', `${check}; tsctl image ls; tsctl container ls -a`), /install-check/);
  });

  it('creates a cluster with the given settings, and resumes when the client has recorded nothing', async () => {
    assert.match(await client('machine init --autolock --task-history-limit 7 root@h1'), /SWMKEY-1-/);
    await on(lab.routerName, 'rm -r /run/home/.config');
    assert.match(await client('machine init root@h1'), /already a manager/);
    const info = await client('cluster info -o json');
    assert.match(info, /"taskHistory": 7/);
    assert.match(info, /"dataPathEncryption": true/);
  });

  it('does not join a host that cannot reach the manager', async () => {
    await on('h1', 'iptables -I INPUT -p tcp --dport 4222 ! -i lo -j REJECT');
    assert.match(await client('machine add root@h2', 1), /error: reachability: 4222\/tcp on h1.*no host was changed/s);
    await on('h1', 'iptables -D INPUT -p tcp --dport 4222 ! -i lo -j REJECT');
  });

  it('does not join a manager whose firewall drops inbound connections', async () => {
    const rule = 'INPUT -p tcp -m multiport --dports 2377,6222 -j DROP';
    await on('h2', `iptables -I ${rule}`);
    assert.match(
      await client('machine add --role manager root@h2', 1),
      /error: reachability: h1 cannot reach this host .*inbound 2377,6222\/tcp.*no host was changed/s,
    );
    await on('h2', `iptables -D ${rule}`);
  });

  it("does not join a host inside an overlay's subnet, and gives a remedy that frees the subnet", async () => {
    await client('network create --driver overlay --subnet 10.213.0.0/24 shared');
    // The host keeps this address, so the next test shows that the remedy lets it join.
    await on('h2', 'ip link add lan type bridge; ip link set lan up; ip address add 10.213.0.200/24 dev lan');
    const output = await client('machine add root@h2', 1);
    const advice = /error: addresses: 10.213.0.0\/24 on lan overlaps network shared (.*)/.exec(output)?.[1];
    // The network has no service to move. `address-ranges.test.ts` follows that step.
    for (const [, line = ''] of (advice ?? assert.fail(output)).matchAll(/`tsctl (.*?)`/g))
      if (!line.endsWith(' SERVICE')) await client(line);
  });

  it('adds a manager', async () => {
    assert.doesNotMatch(await client('machine add --role manager root@h2'), /already|reachability|overlaps/);
    assert.match(await client('machine ls'), /^h2 +Ready +manager .* root@h2/m);
    assert.equal(await client("machine ssh h2 'uname -n; exit 7'", 7), 'h2\n');
    const report = await client('doctor');
    assert.match(report, /^h2 +reachability +ok/m);
    assert.match(report, /^h2 +tables +ok +.*conntrack \d+ of \d+/m);
  });

  it('removes a machine with volumes only when told to, and keeps their data', async () => {
    const mounts = '--mount src=rows,dst=/named --mount dst=/anonymous';
    const task = `${lab.registryAddress}/test/idle:1 sh -c 'echo kept | tee /named/row /anonymous/row; exec sleep 600'`;
    await client(
      `service create --name db --init --update-monitor 100ms --constraint node.hostname==h1 ${mounts} ${task}`,
    );
    assert.match(
      await client('machine rm --force h1', 1),
      /rows \(used by db\)\n +[\da-f]{64} \(the anonymous volume of db at .*\n.*--leave-data/,
    );
    assert.match(await client('machine rm --leave-data h1'), /remains on h1.*rows/s);
    assert.match(await on('h1', 'find /var/lib/tallship/volumes -name row -exec cat {} +'), /^kept\nkept\n?$/);
    assert.equal(await client('machine ls -q'), 'h2\n');
  });

  it('keeps the last manager', async () => {
    assert.match(await client('machine rm --force h2', 1), /last working manager/);
  });

  const needsDocker = { skip: skipUnless(findProgram('docker'), 'the docker CLI is not installed') };
  const refusal =
    /h3 cannot be a manager without nats-server, so nothing was changed.*\n +curl .*\n +echo .*sha256sum -c && tar .*\n +sudo install /;

  it('refuses a first or joining manager without nats-server, and changes nothing', async () => {
    await on('h3', hideNatsServer);
    await restartAgent('h3');
    const nodes = await client('node ls -q');
    const token = (await client('cluster token -q manager')).trim();
    for (const line of ['machine init --name other root@h3', 'machine add --role manager root@h3'])
      assert.match(await client(line, 1), refusal, line);
    for (const line of ['init', `join --token ${token} h2:2377`])
      assert.match(await on('h3', `! tsctl cluster ${line} 2>&1`), refusal, line);
    assert.equal(await client('node ls -q'), nodes);
    await on('h3', 'test ! -e /var/lib/tallship/agent/node.crt; test ! -e /var/lib/tallship/manager');
  });

  it('advises three managers once the cluster has three nodes', async () => {
    assert.doesNotMatch(await client('machine add root@h1'), /only one manager/);
    assert.match(
      await client('machine add root@h3'),
      /3 nodes but only one manager.*`tsctl node promote (h1 h3|h3 h1)`.*h3: warning: features: .*without nats-server/s,
    );
  });

  it('doctor finds what keeps a node from serving domains, and what else it lacks', async () => {
    await on('h3', 'busybox httpd -p 80 </dev/null >/dev/null 2>&1');
    await on('h1', 'iptables -I INPUT -p tcp --dport 443 ! -i lo -j REJECT');
    const labels = ['=site.test', '.port=80', '.https=off'].map((label) => `--label tallship.domain${label}`).join(' ');
    await client('network create -d overlay site');
    // The first domain is refused while an ingress node's port is taken, so h3 becomes an ingress node only afterwards.
    await client('node update --label-add edge=no h3');
    await client('ingress configure --constraint node.labels.edge!=no');
    await client(
      `service create -d --name site --replicas 0 --network site ${labels} ${lab.registryAddress}/test/idle:1`,
    );
    await client('node update --label-rm edge h3');
    await eventually('the proxies have started', async () =>
      /serving.*serving.*failed/s.test(await client('ingress nodes')),
    );
    // A finding is a warning until the status lists its problem, and an error from then on.
    await eventually('the status lists the failed proxy', async () =>
      (await on('h2', 'tsctl status || true')).includes('the proxy of node h3 fails'),
    );
    const report = await client('doctor', 1);
    // No visitor has ever reached h1, so the status lists its closed port at most as a risk.
    assert.match(report, /^h1 +domains +warning +h2 cannot reach .* allow inbound 443\/tcp/m);
    assert.match(report, /^h2 +domains +ok +the proxy is reachable/m);
    assert.match(report, /^h2 +ports +ok/m);
    assert.match(report, /^h3 +domains +error +port 80 is in use/m);
    assert.match(report, /^h3 +ports +error +80\/tcp is in use by busybox/m);
    assert.match(report, /^h3 +features +warning .*without nats-server this host can only be a worker: install/m);
    await client('service rm site');
  });

  it('promotes a worker only when it has nats-server, also through the Docker API', needsDocker, async () => {
    for (const line of ['tsctl node promote h3', 'docker -H unix:///run/tallship/agent.sock node promote h3']) {
      const output = await on('h2', `! ${line} 2>&1`);
      assert.match(output, refusal, line);
      assert.match(output, /sudo systemctl restart tsagent/);
    }
    assert.match(await client('machine ls'), /^h3 +Ready +worker/m);
    await on('h3', 'umount -l /usr/sbin /usr/bin');
    await restartAgent('h3');
    await eventually('h3 can be promoted', async () => (await client('node promote h3')) !== '');
  });

  it('replaces a working machine with the host at an SSH destination', async () => {
    const nodeOf = async (host: string): Promise<Node | undefined> => {
      const nodes: Node[] = JSON.parse(await on('h2', 'tsctl node ls -o json'));
      return nodes.find(({ description }) => description.hostname === host);
    };
    // h3 is still a worker if the previous test was skipped.
    const { role } = (await nodeOf('h3'))?.spec ?? assert.fail();
    const isManager = role === 'MANAGER';
    if (isManager) await eventually('h3 votes', async () => (await nodeOf('h3'))?.manager?.voter === true);
    await client('node update --label-add disk=ssd h3');
    const flags = '--init --update-monitor 100ms --constraint node.labels.disk==ssd --mount src=notes,dst=/notes';
    await client(`service create --name notes ${flags} ${lab.registryAddress}/test/idle:1`);
    await client("task exec notes sh -c 'echo kept >/notes/row'");

    assert.match(
      await client('machine replace h3 root@h4'),
      /Replacing h3 with h4:.*move notes \(used by notes\).*h4 has replaced h3/s,
    );
    const { spec, manager } = (await nodeOf('h4')) ?? assert.fail();
    assert.deepEqual(
      [spec.role, manager?.voter === true, spec.availability, spec.labels],
      [role, isManager, 'ACTIVE', { disk: 'ssd' }],
    );
    assert.equal(await nodeOf('h3'), undefined);
    assert.match(await client('machine ls'), /^h4 +Ready .* root@h4/m);
    assert.match(await client('task exec notes cat /notes/row'), /^kept$/m);
  });
});
