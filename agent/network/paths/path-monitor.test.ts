import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import type { PathHealth } from '../../../proto/model/index.ts';
import { inNamespace, runOrThrow } from '../../host/index.ts';
import { TestLab, eventually } from '../testing/lab.ts';
import { testRequest, testTask } from '../testing/policies.ts';

/* Needs root. Two hosts with an IPv6 data path; hosts.test.ts covers IPv4. The second has no agent, and ignores echo requests. */

const lab = new TestLab();
const nodes = [1, 2].map((number) => ({
  nodeId: `node${number}`,
  hostname: `host${number}`,
  addresses: [`fd77:${number}::2`],
  network: {
    number,
    vtepAddress: `fd77:${number}::2`,
    vtepPort: 0,
    ingressIpv4: `10.255.0.${number}`,
    ingressIpv6: '',
    ingressMac: `02:99:00:00:00:0${number}`,
  },
}));

const shell = (networkNamespace: string, script: string): Promise<unknown> =>
  runOrThrow('sh', ['-ec', script], { networkNamespace });

function expectPath(expected: Partial<PathHealth>): Promise<void> {
  return eventually(async () =>
    assert.partialDeepStrictEqual((await lab.hosts[0]?.call('observe'))?.paths, [expected]),
  );
}

before(async () => {
  await lab.start(2);
  for (const host of lab.hosts) await host.call('applyNodes', nodes);
  const [, peer] = lab.hosts;
  assert.ok(peer);
  await peer.kill();
  await shell(
    peer.namespace,
    'iptables -P INPUT DROP; ip6tables -A INPUT -p icmpv6 --icmpv6-type echo-request -j DROP',
  );
});
after(() => lab.stop());

test('a peer needs neither an agent nor ICMP to be measured', () =>
  expectPath({ nodeId: 'node2', state: 'up', loss: 0, mtu: 1500 }));

test("a container may publish the UDP port that the probes' socket has, but not every port that it could move to", async () => {
  const host = lab.hosts[0] ?? assert.fail();
  const sockets = inNamespace(host.namespace, () => readFileSync('/proc/thread-self/net/udp6', 'utf8'));
  // The probes' socket is the only one that is bound to the host's address, which ends in `::2`.
  const port = Number.parseInt(/^ *\d+: \w{24}02000000:(\w+)/m.exec(sockets)?.[1] ?? assert.fail(sockets), 16);
  const setUp = (count: number) =>
    host.call('setUp', {
      ...testRequest(testTask('media', { host: 1, number: 11 })),
      attachments: [{ network: 'bridge', aliases: [] }],
      ports: Array.from({ length: count }, (_, at) => ({
        protocol: 'udp' as const,
        hostIp: '',
        hostPort: port + at,
        containerPort: 80 + at,
      })),
    });
  const setEphemeralPorts = (range: string): void =>
    inNamespace(host.namespace, () => writeFileSync('/proc/sys/net/ipv4/ip_local_port_range', range));
  setEphemeralPorts(`${port} ${port + 9}`);
  await assert.rejects(setUp(10), /leave the host no ephemeral port/);
  assert.equal((await setUp(9)).ports.length, 9);
  setEphemeralPorts('32768 60999');
});

test('an MTU black hole is repaired over IPv6', async () => {
  await shell(lab.router, 'ip6tables -A FORWARD -m length --length 1441: -j DROP');
  await expectPath({ state: 'up', mtu: 1440, blackHole: 'repaired' });
});

test('a blocked VXLAN port takes the path down', async () => {
  await shell(lab.router, 'ip6tables -A FORWARD -p udp --dport 4789 -j DROP');
  await expectPath({ state: 'down', loss: 1 });
});
