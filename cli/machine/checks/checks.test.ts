import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runChecks, type Subject } from '../../../proto/model/health/host-checks.ts';
import { defaultLink, resolveAddress } from './examine.ts';
import { parseFacts, type Facts } from './facts.ts';

const healthy = String.raw`uname Linux vm1 6.12.9+deb13-cloud-amd64 x86_64
systemd yes
module-list yes
disk /dev/vda2 20000000 1000000 19000000 5% /
listener tcp LISTEN 0 128 [::]:22 [::]:* users:(("sshd",pid=1,fd=4))
link 2: eth0: <BROADCAST,UP> mtu 1500 qdisc fq state UP
link 3: eth1@if9: <BROADCAST,UP> mtu 1450 qdisc fq state UP
address 2: eth0    inet 10.0.2.15/24 scope global eth0\       valid_lft forever
address 2: eth0    inet6 2001:db8::1/64 scope global
address 3: eth1    inet 10.8.0.5/20 scope global eth1
route default via 10.0.2.2 dev eth0
route 0.0.0.0/1 dev tun0
route 10.8.0.0/20 dev eth1 proto kernel
route 10.255.0.0/16 dev ts-ingress`;

function factsWith(lines = '', change: Partial<Facts> = {}): Facts {
  return { ...parseFacts(`${healthy}\n${lines}`), clockOffsetMs: 0, sshAddress: '10.0.2.15', ...change };
}

const nats = 'listener tcp LISTEN 0 128 *:4222 *:* users:(("nats-server",pid=2,fd=3))';
const haproxy = 'listener tcp LISTEN 0 128 *:443 *:* users:(("haproxy",pid=2,fd=3))';
const member = 'info {"Swarm":{"NodeID":"n1","ControlAvailable":true}}';
const facts = (change: Partial<Facts>): Partial<Subject> => ({ facts: factsWith('', change) });
const range = (cidr: string, allocated: boolean): Partial<Subject> => ({ ranges: [{ name: 'web', cidr, allocated }] });
const probed = (kind: 'service' | 'transfer' | 'vxlan', state: 'refused' | 'unreachable'): Partial<Subject> => ({
  probes: [{ kind, state, hostname: 'vm2', address: '10.8.0.6', port: 2377, source: undefined }],
});

const cases: Record<string, [Partial<Subject>, RegExp]> = {
  'a healthy host': [{}, /^$/],
  'another operating system': [facts({ system: 'Darwin' }), /^error system .*Darwin$/],
  'another architecture': [facts({ machine: 'armv7l' }), /^error system .*armv7l/],
  'no systemd': [facts({ hasSystemd: false }), /^error system/],
  'an old kernel': [facts({ kernel: '5.4.0-200-generic' }), /^error kernel .*too old/],
  'a missing module': [{ facts: factsWith('missing-module vxlan') }, /^error kernel .*vxlan/],
  'a missing option': [
    { facts: factsWith('missing-option CONFIG_NF_TABLES_IPV4') },
    /^error kernel .*built without CONFIG_NF/,
  ],
  'missing cgroup controllers': [
    { facts: factsWith('missing-controller memory\nmissing-controller pids') },
    /^warning kernel tasks with memory or pids limits cannot start, containers' memory is not measured, and memory reservations only decide placement; boot without cgroup_disable, or on a Raspberry Pi with cgroup_enable=memory$/,
  ],
  'a disk that cannot be measured': [facts({ freeBytes: NaN }), /^warning disk not tested/],
  'a clock that cannot be read': [facts({ clockOffsetMs: NaN }), /^warning clock not tested/],
  'ports that cannot be listed': [{ facts: factsWith('failed-program ss') }, /^warning ports not tested/],
  'routes that cannot be listed': [{ facts: factsWith('failed-program ip') }, /^warning addresses not tested/],
  'a path that answers no ping': [{ dropsLargePackets: 'unknown' }, /^warning mtu 1450 on eth1; .* not tested/],
  'a new host that has no ready node to probe': [{ nodes: [{}] }, /^warning reachability not tested/],
  'a node whose managers did not answer': [
    { facts: factsWith(member), nodes: [] },
    /^warning addresses not tested.*\nwarning reachability not tested/,
  ],
  'blocked ports with ufw': [
    { ...probed('service', 'unreachable'), facts: factsWith('ufw yes'), encryption: 'all' },
    /^error reachability .*run `sudo ufw allow 2377,2378,4222,6222\/tcp && sudo ufw allow 4790\/udp`$/,
  ],
  'blocked ports with firewalld, without encryption': [
    { ...probed('vxlan', 'unreachable'), facts: factsWith('firewalld yes'), encryption: 'none' },
    /^warning reachability .*--add-port=6222\/tcp && sudo firewall-cmd --reload`, and allow 4789\/udp from the other nodes only$/,
  ],
  'a stopped manager, which is no fault of ufw': [
    { ...probed('service', 'refused'), facts: factsWith('ufw yes'), encryption: 'all' },
    /refuses connections$/,
  ],
  'a full disk': [facts({ freeBytes: 1e6 }), /^error disk/],
  'a taken manager port': [{ facts: factsWith(nats) }, /^error ports 4222\/tcp is in use by nats-server$/],
  'a manager port on a worker': [{ facts: factsWith(nats), isManager: false }, /^$/],
  "a manager's own port": [{ facts: factsWith(`${nats}\n${member}`) }, /^$/],
  'a web server on a new host': [{ facts: factsWith(haproxy) }, /^warning ports 443\/tcp is in use by haproxy; once/],
  'a web server on a node': [{ facts: factsWith(`${haproxy}\n${member}`) }, /^warning ports 443\/tcp/],
  'a web server on a node that serves no domains': [{ facts: factsWith(haproxy), mayServeDomains: false }, /^$/],
  "a node's own proxy": [{ facts: factsWith(`${haproxy}\n${member}\nproxy yes`) }, /^$/],
  'another VXLAN user': [{ facts: factsWith('listener udp UNCONN 0 0 0.0.0.0:4789 0.0.0.0:*') }, /^error ports 4789/],
  'a drifting clock': [facts({ clockOffsetMs: 9000 }), /^warning clock 9 s ahead/],
  'a wrong clock': [facts({ clockOffsetMs: -7_200_000 }), /^error clock 7200 s behind/],
  'a tiny MTU': [{ link: { device: 'wg0', address: '10.9.0.1', mtu: 576 } }, /^error mtu 576 on wg0/],
  'a smaller path MTU': [{ dropsLargePackets: true }, /^warning mtu 1450 on eth1/],
  'an overlay inside a host network': [
    range('10.8.1.0/24', true),
    /^error addresses 10.8.0.0\/20 on eth1 overlaps web/,
  ],
  'a pool with room beside a host network': [range('10.8.0.0/16', false), /^warning addresses/],
  "a VPN's default route and Tallship's own routes": [range('10.255.0.0/16', true), /^$/],
  'a closed manager port': [probed('service', 'refused'), /^error reachability 2377\/tcp on vm2/],
  'an idle transfer port': [probed('transfer', 'refused'), /^$/],
  'a blocked transfer port': [probed('transfer', 'unreachable'), /^warning reachability .* through the leader$/],
  'a taken transfer port': [{ facts: factsWith(nats.replace('4222', '2378')) }, /^warning ports 2378\/tcp is in use/],
  'blocked inbound ports': [
    { ...probed('service', 'refused'), inbound: { from: 'vm2', address: '10.8.0.5', blockedPorts: [2377, 6222] } },
    /^error reachability vm2 cannot reach this host \(10.8.0.5\): allow inbound 2377,6222\/tcp/,
  ],
  'untested inbound ports': [
    { inbound: { from: 'vm2', address: '10.8.0.5', blockedPorts: [], failure: 'timeout' } },
    /^warning reachability cannot test inbound ports from vm2: timeout$/,
  ],
  "a locked manager's own tunnel": [
    {
      facts: factsWith('listener udp UNCONN 0 0 0.0.0.0:4789 0.0.0.0:*', {
        agent: { nodeId: '', isManager: false, lockReason: 'locked' },
      }),
    },
    /^$/,
  ],
  'a refusal through the tunnel': [probed('vxlan', 'refused'), /^$/],
  'a taken WireGuard port': [
    { facts: factsWith('listener udp UNCONN 0 0 0.0.0.0:4790 0.0.0.0:*'), encryption: 'some' },
    /^error ports 4790/,
  ],
  'a blocked encrypted tunnel': [
    { ...probed('vxlan', 'unreachable'), encryption: 'all' },
    /WireGuard: allow 4790\/udp/,
  ],
  'a blocked tunnel': [probed('vxlan', 'unreachable'), /^warning reachability .*4789\/udp/],
};

for (const [name, [change, expected]] of Object.entries(cases)) {
  test(`checks ${name}`, () => {
    const base = { facts: factsWith(), link: defaultLink(factsWith()), isManager: true, dataPathPort: 4789 };
    const findings = runChecks({ ...base, ranges: [], probes: [], dropsLargePackets: false, ...change });
    const problems = findings.filter(({ status }) => status !== 'ok');
    assert.match(problems.map(({ status, check, detail }) => `${status} ${check} ${detail}`).join('\n'), expected);
  });
}

test('advertises the address that SSH reached, unless every guest has that address', () => {
  assert.equal(defaultLink(factsWith())?.address, '10.8.0.5');
  const withPublic = factsWith('address 4: eth2 inet 203.0.113.7/32', { sshAddress: '203.0.113.7' });
  assert.equal(defaultLink(withPublic)?.address, '203.0.113.7');
});

test('resolves interfaces and subnets, and accepts a NAT address', () => {
  const resolve = (given: string): string | undefined => resolveAddress(factsWith(), '--advertise-addr', given);
  assert.deepEqual(['eth1', '10.8.0.0/16', '203.0.113.7'].map(resolve), ['10.8.0.5', '10.8.0.5', '203.0.113.7']);
  assert.throws(() => resolve('eth7'), /"eth7" matches none .*10\.8\.0\.5 on eth1/);
});

test('a member that has probed nobody claims to be alone only if it is', () => {
  const base = { facts: factsWith(member), link: undefined, isManager: true, dataPathPort: 4789, ranges: [] };
  const detailWith = (nodes: object[]): string | undefined =>
    runChecks({ ...base, nodes, probes: [], dropsLargePackets: false }).find(({ check }) => check === 'reachability')
      ?.detail;
  assert.equal(detailWith([{}]), 'no other nodes');
  for (const nodes of [[], [{}, {}]]) assert.match(detailWith(nodes) ?? '', /^not tested/);
});
