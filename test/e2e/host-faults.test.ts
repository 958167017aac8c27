import assert from 'node:assert/strict';
import { after, before, it, type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { deploy, eventually, onHost, openOwnCluster, replicasOf, tolerateStalls, tryTsctl, tsctl } from './cluster.ts';
import type { Cluster } from './cluster.ts';

/*
 * Breaks real hosts, and checks that the agents either repair the fault or report it to `tsctl status` without being asked. Both services
 * run on h2. `f_web` has a domain and publishes port 8107. `f_quiet` publishes port 8108, gets no visitors, and logs every connection.
 */
let cluster: Cluster;
const [h1, h2] = [lab.mainAddress('h1'), lab.mainAddress('h2')];
/** An agent needs up to two minutes to confirm a fault. */
const confirmMsMax = 200_000;

const shell = (host: string, script: string): Promise<string> => onHost(cluster, host, ['sh', '-ec', script]);
const get = (address: string): string => `curl -fsm 2 -o /dev/null -H 'Host: web.test' http://${address}/sh`;
const visit = (address: string): Promise<unknown> => shell('router', `${get(address)} || true`);
/** Prints the PIDs of the proxy's processes in the host's own PID namespace. */
const proxyPids = `grep -las '/ingress/haproxy[.]cfg' /proc/[0-9]*/cmdline | cut -d / -f 3`;

async function listed(): Promise<string[]> {
  const { stdout } = await tryTsctl(cluster, ['status', '--all', '-o', 'json']);
  return (
    (JSON.parse(stdout) as OpenProblem[])
      // The lab's hosts share the disk and the memory of the machine that runs the test, which may be short of either.
      .filter(({ kind }) => kind !== 'disk-filling' && kind !== 'memory-low')
      .map(({ severity, kind, title, cause }) => `${severity} ${kind}: ${title}: ${cause}`)
  );
}

/** Waits until the list has all of `expected`, and nothing else but `allowed`. */
async function expectListed(
  t: TestContext,
  expected: readonly RegExp[],
  { allowed = /^$/, meanwhile }: { allowed?: RegExp; meanwhile?: () => Promise<unknown> } = {},
): Promise<void> {
  const startMs = performance.now();
  const holds = async (): Promise<boolean> => {
    await meanwhile?.();
    const lines = await listed();
    const missing = expected.filter((pattern) => !lines.some((line) => pattern.test(line)));
    const others = lines.filter((line) => ![...expected, allowed].some((pattern) => pattern.test(line)));
    assert.deepEqual({ missing, others }, { missing: [], others: [] });
    t.diagnostic(`${Math.round((performance.now() - startMs) / 1000)} s: ${lines.join('\n') || 'nothing is listed'}`);
    return true;
  };
  await eventually('the list matches', holds, confirmMsMax);
}

function served(): Promise<void> {
  const script = [h1, h2, `${h1}:8107`, `${h2}:8107`].map(get).join('; ');
  return eventually('visitors are served on both hosts', async () => (await shell('router', script)) === '');
}

async function plant(t: TestContext, host: string, inject: string, undo: string): Promise<void> {
  await shell(host, inject);
  t.after(() => shell(host, undo));
}

const plantRule = (t: TestContext, host: string, rule: string): Promise<void> =>
  plant(t, host, `iptables -I ${rule}`, `iptables -D ${rule}`);

before(async () => {
  cluster = await openOwnCluster('host-faults', { hostCount: 2, managerCount: 1 });
  await tolerateStalls(cluster);
  const image = await pushImage(cluster.lab, { name: 'test/faults:1', programs: [], command: ['sh'] });
  await tsctl(cluster, ['node', 'update', '--label-add', 'edge=true', 'h1']);
  await tsctl(cluster, ['ingress', 'configure', '--constraint', 'node.labels.edge==true']);
  const common = { image, init: true, deploy: { placement: { constraints: ['node.hostname == h2'] } } };
  const labels = { 'tallship.domain': 'web.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  const logger = ['busybox', 'nc', '-ll', '-p', '80', '-e', 'sh', '-c', 'echo connected >&2'];
  await deploy(cluster, 'f', {
    services: {
      web: { ...common, command: ['busybox', 'httpd', '-f', '-p', '80', '-h', '/bin'], ports: ['8107:80'], labels },
      quiet: { ...common, command: logger, ports: ['8108:80'] },
    },
  });
});
after(() => lab.down(cluster.lab));

it('lists a program that holds port 80, and serves once it has ended', async (t) => {
  const pid = await shell('h2', 'busybox httpd -f -p 80 >/dev/null 2>&1 & echo $!');
  await tsctl(cluster, ['node', 'update', '--label-add', 'edge=true', 'h2']);
  await expectListed(t, [/^critical proxy-failed: the proxy of node h2 fails: .*port 80/]);
  await shell('h2', `kill ${pid}`);
  await served();
  await expectListed(t, []);
});

const inOverlay = 'for path in /run/tallship/network/namespaces/overlay-*; do nsenter --net=$path';
const repaired = {
  'flushed iptables rules': 'for table in filter nat mangle; do iptables -t $table -F; done',
  'IP forwarding that was turned off': 'sysctl net.ipv4.ip_forward=0',
  "the routing mesh's deleted VXLAN interface": 'ip link del ts-ingress',
  "an overlay's deleted VXLAN interface": `${inOverlay} ip link del vx0; done`,
  "an overlay's deleted bridge": `${inOverlay} ip link del br0; done`,
  'a deleted gateway bridge': 'ip link del ts_gwbridge',
  'a killed proxy': `kill -KILL $(${proxyPids})`,
};

for (const [name, script] of Object.entries(repaired)) {
  it(`repairs ${name}`, async (t) => {
    await shell('h2', script);
    await served();
    await expectListed(t, []);
  });
}

it('lists a proxy that is stopped, and replaces it', async (t) => {
  const pids = (await shell('h2', proxyPids)).trim().split('\n').join(' ');
  await plant(t, 'h2', `kill -STOP ${pids}`, `kill -CONT ${pids} || true`);
  await expectListed(t, [/^critical proxy-failed: the proxy of node h2 fails: HAProxy does not answer/]);
  await served();
});

it('probes published ports without a trace in the application or in the flows', async (t) => {
  await served();
  await expectListed(t, []);
  await shell('router', `curl -sm 2 ${h2}:8108 || true`);
  // The port has had four probes a minute. One reaches the application only if its agent stalls in the middle of it.
  await eventually('hardly more than the one real connection is logged', async () => {
    const { stdout, stderr } = await tryTsctl(cluster, ['service', 'logs', 'f_quiet']);
    assert.ok([1, 2, 3].includes((stdout + stderr).match(/connected/g)?.length ?? 0), stdout + stderr);
    assert.doesNotMatch(await tsctl(cluster, ['network', 'flows', '--since', '40s']), /^h\d +f_quiet/m);
    return true;
  });
});

it('lists no problem for ports that are closed only between the nodes', async (t) => {
  await plantRule(t, 'router', 'FORWARD -p tcp -m multiport --dports 8107,8108 -j DROP');
  const exitCodes = new Set<unknown>();
  await expectListed(t, [/^risk port-blocked: .* f_quiet cannot be reached on h1, h2: .* is unknown/], {
    // The visitor shows that h2 is open, and says nothing about h1.
    allowed: /^risk port-blocked: .* f_web cannot be reached on h1: /,
    async meanwhile() {
      await visit(`${h2}:8107`);
      exitCodes.add((await tryTsctl(cluster, ['status'])).code);
    },
  });
  assert.deepEqual([...exitCodes], [0]);
});

it('lists blocked ports, a small MTU and a duplicate address', async (t) => {
  await expectListed(t, [], { meanwhile: () => visit(`${h2}:8107`) });
  for (let count = 0; count < 9; count += 1) await Promise.all([visit(`${h2}:8107`), setTimeout(5000)]);
  await plantRule(t, 'h2', 'FORWARD -p tcp -m conntrack --ctorigdstport 8107 -j DROP');
  await plantRule(t, 'h2', 'INPUT -p tcp -m multiport --dports 80,443 -j DROP');
  await plant(t, 'h1', 'ip link set eth0 mtu 1300', 'ip link set eth0 mtu 1500');
  await expectListed(
    t,
    [
      /^warning port-blocked: a published port of service f_web .* its visitors have stopped arriving/,
      /^warning proxy-blocked: the proxy of node h2 cannot be reached: .* allow inbound 80,443\/tcp/,
    ],
    { allowed: /^risk host-unfit|^warning network-fault: .* h1 /, meanwhile: () => visit(`${h2}:8107`) },
  );
  const [web, quiet] = await Promise.all(
    ['f_web', 'f_quiet'].map(async (name) => {
      const id = (await replicasOf(cluster, name))[0]?.task.status.containerId;
      return `nsenter --net=/run/tallship/network/namespaces/${id} ip addr`;
    }),
  );
  const address = /inet ([\d.]+)/.exec(await shell('h2', `${web} show eth0`))?.[1];
  await plant(t, 'h2', `${quiet} add ${address}/32 dev eth0`, `${quiet} del ${address}/32 dev eth0`);
  // The checks of quiet hosts are minutes apart, and this command makes them due.
  await tryTsctl(cluster, ['network', 'topology']);
  await expectListed(
    t,
    [
      /^risk host-unfit: node h1 .*mtu: 1300 on eth0 is too small/,
      /^warning network-fault: .* h1 is faulty: mtu: 1300 on eth0 is too small/,
      /^warning network-fault: .* h2 .*duplicate address/,
    ],
    { allowed: /^\w+ (port-blocked|proxy-blocked|host-unfit): / },
  );
  assert.match((await tryTsctl(cluster, ['doctor'])).stdout, /^h1 +mtu +warning +1300 on eth0 is too small/m);
});

it('lists dropped VXLAN packets, and the topology shows the same entry', async (t) => {
  await expectListed(t, []);
  await plantRule(t, 'router', 'FORWARD -p udp --dport 4789 -j DROP');
  await expectListed(t, [/^critical link-down: the link between h1 and h2 is down/], { allowed: /domain-failing/ });
  const { code, stdout } = await tryTsctl(cluster, ['network', 'topology']);
  assert.equal(code, 1);
  assert.match(stdout, /^problems:\n✗ the link between h1 and h2 is down/m);
});
