import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { followRemedy } from '../remedies/follow-remedy.ts';
import { replicasOf, tryTsctl, tsctl } from './cluster.ts';
import { cluster, expectListed, h2, plant, plantRule, served, shell, start, stop, visit } from './faulty-hosts.ts';
import { onCallAt } from './on-call.ts';

before(async () => {
  await start('host-faults');
  await tsctl(cluster, ['node', 'update', '--label-add', 'edge=true', 'h2']);
  await served();
});
after(stop);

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
  const onCall = onCallAt(cluster);
  await followRemedy(onCall, 'port-blocked', 'network trace', { object: 'f_web', code: 1, shows: /firewall|dropped/ });
  await followRemedy(onCall, 'proxy-blocked', 'doctor', { code: 1, shows: /80,443\/tcp/ });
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
    [/^risk host-unfit: node h1 .*mtu: 1300 on eth0 is too small/, /^warning network-fault: .* h2 .*duplicate address/],
    { allowed: /^\w+ (port-blocked|proxy-blocked|host-unfit): / },
  );
  await followRemedy(onCall, 'host-unfit', 'doctor', {
    code: 1,
    shows: /^h1 +mtu +warning +1300 on eth0 is too small/m,
  });
  await followRemedy(onCall, 'network-fault', 'network check', { object: 'h2', code: 1, shows: /duplicate address/ });
});

it('lists dropped VXLAN packets, and the topology shows the same entry', async (t) => {
  await expectListed(t, []);
  await plantRule(t, 'router', 'FORWARD -p udp --dport 4789 -j DROP');
  await expectListed(t, [/^critical link-down: the link between h1 and h2 is down/], { allowed: /domain-failing/ });
  const { code, stdout } = await tryTsctl(cluster, ['network', 'topology']);
  assert.equal(code, 1);
  assert.match(stdout, /^problems:\n✗ the link between h1 and h2 is down/m);
  await followRemedy(onCallAt(cluster), 'link-down', 'network trace', { code: 1, shows: /4789/ });
});
