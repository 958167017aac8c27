import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { eventually, tryTsctl, tsctl } from './cluster.ts';
import { cluster, expectListed, h2, plant, proxyPids, served, shell, start, stop } from './faulty-hosts.ts';

before(() => start('host-repairs'));
after(stop);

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
