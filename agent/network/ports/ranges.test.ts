import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import type { PublishedPort } from '../../../proto/gen/tallship/v1/PublishedPort.ts';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import { expandPorts, sliceOf } from '../../../proto/model/network/port-range.ts';
import type { BaseContext } from '../base-context.ts';
import { datagramRoutes, firewallTables, firewallText, readPorts, staleFlowTest } from '../firewall/firewall-plan.ts';
import type { FirewallState } from '../firewall/firewall-plan.ts';
import { firewallState } from '../namespaces/host-plan.ts';
import { testNode } from '../testing/policies.ts';
import { HostPorts } from './host-ports.ts';
import { freePorts, relayedTargets } from './ipv6-fallback.ts';

function range(publishedPort: number, targetPort: number, count: number, hostIp = ''): PublishedPort {
  return sliceOf({ protocol: 'UDP', publishedPort, targetPort, mode: 'INGRESS', name: '', hostIp } as const, 0, count);
}

const [self, second, third] = [testNode(1), testNode(2), testNode(3)];

/** The first node's firewall for a service whose task is on the second node. */
function stateOf(service: Partial<PublishedService>): FirewallState {
  const published = [{ serviceId: 'relay', name: 'relay', nodeIds: [second.nodeId], ports: [], ...service }];
  const cluster = { self, peers: [second, third], published, states: new Map(), underlayMtu: 1500, localVtep: '' };
  return firewallState({
    networks: [],
    sandboxes: [],
    cluster,
    uplinkMtu: 1500,
    hasIpv6: true,
    adoptedMacs: new Map(),
  });
}

function rulesOf(state: FirewallState, family: 'ipv4' | 'ipv6' = 'ipv4'): string[] {
  const rules = firewallTables(family, state).flatMap(({ chains }) => chains['TS-PORTS'] ?? []);
  return rules.filter((rule) => !rule.startsWith('-i '));
}

const dnat = (ports: string, destination: string): string =>
  `-p udp --dport ${ports} -j DNAT --to-destination ${destination}`;

function ofContainer(hostPort: number, containerPort: number, count: number): FirewallState {
  const port = {
    protocol: 'udp',
    hostIp: '',
    hostPort,
    containerPort,
    count,
    ipv4: '172.17.0.2',
    ipv6: 'fd00::2',
  } as const;
  return { bridges: [], services: [], ports: [port] };
}

test('a range is one rule, also if it arrives as single ports in any order', () => {
  const ports = [range(49_152, 49_152, 16_384)];
  for (const listed of [ports, expandPorts(ports).toReversed()])
    assert.deepEqual(rulesOf(stateOf({ ports: listed })), [dnat('49152:65535', second.network.ingressIpv4)]);
});

test('a shifted range of any length has an exact rule for each port', () => {
  assert.deepEqual(
    rulesOf(ofContainer(20_000, 5000, 1000), 'ipv6'),
    Array.from({ length: 1000 }, (_, at) => dnat(String(20_000 + at), `[fd00::2]:${5000 + at}`)),
  );
  assert.deepEqual(rulesOf(ofContainer(8080, 80, 2)), [dnat('8080', '172.17.0.2:80'), dnat('8081', '172.17.0.2:81')]);
});

test('the observation lists each port of a range with its own target', () => {
  for (const [family, address] of [
    ['ipv4', '172.17.0.2'],
    ['ipv6', '[fd00::2]'],
  ] as const) {
    for (const target of [20_000, 5000]) {
      const seen = readPorts(firewallText(firewallTables(family, ofContainer(20_000, target, 200)), []));
      const wanted = Array.from({ length: 200 }, (_, at) => ({
        protocol: 'udp',
        hostIp: '',
        port: 20_000 + at,
        targets: [`${address}:${target + at}`],
      }));
      assert.deepEqual(seen, wanted);
    }
  }
});

test('during an update, only old tasks serve the part of a range that the service has lost', () => {
  const groups = [{ ports: [range(5000, 5000, 1000)], containerIds: [], nodeIds: [third.nodeId] }];
  assert.deepEqual(rulesOf(stateOf({ ports: [range(5500, 5500, 1000)], retained: { groups } })), [
    dnat('5500:5999', second.network.ingressIpv4),
    dnat('6000:6499', second.network.ingressIpv4),
    dnat('5000:5499', third.network.ingressIpv4),
  ]);
});

test('a port of a range that has another target on another address gets the alias that earlier releases compute', () => {
  const via = second.network.ingressIpv4;
  const alias = (target: number): string => `${via}:${10_000 + (crc32(`UDP 5500 relay ${target}`) % 55_536)}`;
  assert.deepEqual(rulesOf(stateOf({ ports: [range(5000, 5000, 1000, '10.9.0.1'), range(5500, 80, 1, '10.9.0.2')] })), [
    `-d 10.9.0.1 ${dnat('5000:5499', via)}`,
    `-d 10.9.0.1 ${dnat('5500', alias(5500))}`,
    `-d 10.9.0.1 ${dnat('5501:5999', via)}`,
    `-d 10.9.0.2 ${dnat('5500', alias(80))}`,
  ]);
});

test('when a range shrinks, only the flows to its lost ports are flushed', () => {
  const [before, after] = [
    datagramRoutes(ofContainer(20_000, 5000, 1000)),
    datagramRoutes(ofContainer(20_000, 5000, 500)),
  ];
  assert.equal(staleFlowTest(before, before), undefined);
  const isStale = (port: number): boolean | undefined =>
    staleFlowTest(
      before,
      after,
    )?.({ destination: '10.9.0.1', port, replySource: '172.17.0.2', replySourcePort: port - 15_000 });
  assert.deepEqual([20_499, 20_500, 21_000].map(isStale), [false, true, false]);
});

test('a long range leaves an IPv6 relay to a single port, and no relay takes a published port', () => {
  const ranges = [range(49_152, 49_152, 16_384), range(3478, 3478, 1)];
  const ports = relayedTargets(ranges).map(({ port }) => port);
  assert.deepEqual([ports.length, ports[0], ports[1]], [128, 3478, 49_152]);
  assert.deepEqual([...freePorts(ranges).take(2)], [49_151, 49_150]);
});

test("one busy port refuses a container's whole range, and leaves the other ports free", async (t) => {
  const hostIp = '127.0.0.83';
  const bindings = expandPorts([range(20_000, 20_000, 10)]).map(
    ({ publishedPort, targetPort }) =>
      ({ protocol: 'udp', hostIp, hostPort: publishedPort, containerPort: targetPort }) as const,
  );
  const other = createSocket('udp4').bind(20_005, hostIp).unref();
  await once(other, 'listening');
  // A reservation of UDP ports over IPv4 has no relay, which alone uses the context.
  const ports = new HostPorts({} as BaseContext, { yieldPort: (bind) => bind() });
  t.after(() => ports.release('second'));
  assert.throws(() => ports.reserve('first', bindings), /127\.0\.0\.83:20005 failed: port is already allocated/);
  await once(other.close(), 'close');
  assert.deepEqual(ports.reserve('second', bindings), bindings);
});
