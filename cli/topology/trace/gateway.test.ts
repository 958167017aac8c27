import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HopObservation, Observation } from '../../../proto/model/index.ts';
import { outerAddresses, type Topology } from '../model.ts';
import { hopLabel } from './draw-trace.ts';
import { explainFailure } from './explain.ts';
import { hopsOf } from './hops.ts';
import { candidatesOf, withRouteTaken } from './published-path.ts';
import { hostEndpoint, pathTo, type TracePath } from './trace-path.ts';

/** `web` is on two networks, and has its default route on `front`. `other` has, on its overlay, the address by which the host knows `web`. */
const web = { host: 'a', containerId: 'web', container: 'web' };
const attachments = [
  ['web', 'back', '10.0.0.5', '172.18.0.6'],
  ['web', 'front', '10.0.1.5', '172.18.0.7'],
  ['other', 'overlapping', '172.18.0.7', '172.19.0.2'],
] as const;

function observe(untranslated: readonly string[] = []): Observation {
  return {
    nodeId: 'a',
    vtep: '192.0.2.1',
    addresses: ['192.0.2.1'],
    networks: attachments.map(([, id, inner]) => ({
      id,
      name: id,
      driver: 'overlay',
      vni: 7,
      subnets: [inner.replace(/\d+$/, '0/24')],
      gateways: [inner.replace(/\d+$/, '1')],
      untranslated,
      ports: [],
      remote: [],
      virtualAddresses: [],
    })),
    containers: Array.from(
      Map.groupBy(attachments, ([id]) => id),
      ([id, own]) => ({
        id,
        name: id,
        devices: own.map(([, networkId, inner, outer]) => ({
          name: '',
          networkId,
          mac: '',
          up: true,
          addresses: [`${inner}/24`],
          translations: [{ inner, outer, isDefault: networkId !== 'back' }],
        })),
      }),
    ),
    publishedPorts: [{ protocol: 'tcp', hostIp: '', port: 8080, targets: ['172.18.0.7:80'] }],
    differences: [],
  };
}

const topologyOf = (seen: Observation): Topology => ({
  hosts: [{ name: 'a', address: '192.0.2.1', seen }],
  services: {},
});
const topology = topologyOf(observe());

function routeOf(from: TracePath['from'], address: string): TracePath {
  const path = pathTo(topology, from, address);
  return withRouteTaken(topology, path, candidatesOf(topology, path, 8080), new Map());
}

test('outside traffic and published ports pass the gateways that the packets take', () => {
  const labels = (address: string): string[] => {
    const path = routeOf(web, address);
    return hopsOf(path, new Map()).map((hop) => hopLabel(hop, path));
  };
  const published = ['published port', 'gateway of front', 'container web'];
  assert.deepEqual(labels('198.51.100.1'), ['container web', 'gateway of front', 'host']);
  assert.deepEqual(labels('192.0.2.1'), ['container web', 'gateway of front', ...published]);
  assert.deepEqual(labels('10.0.0.1'), ['container web', 'gateway of back', ...published]);
  assert.deepEqual(labels('10.0.0.9'), ['container web', 'network back']);
});

test('the host knows a container only by its outer addresses', () => {
  const seen = observe();
  assert.deepEqual(outerAddresses(seen, seen.containers[0] ?? assert.fail()), ['172.18.0.7', '172.18.0.6']);
  const candidates = candidatesOf(topology, pathTo(topology, hostEndpoint('a'), '192.0.2.1'), 8080);
  assert.deepEqual(
    candidates.map(({ to, gateway }) => [to.container, gateway?.inner]),
    [['web', '10.0.1.5']],
  );
});

test('the gateway is named when packets end before it, in it or behind it', () => {
  const path = routeOf(hostEndpoint('a'), '192.0.2.1');
  const seenAt = (place: HopObservation['place'], id: string, leaving: boolean, target: string): HopObservation => ({
    place,
    id,
    leaving,
    target,
    device: '',
    way: 'there',
    tunnelled: false,
  });
  const journey = [
    seenAt('host', '', true, '172.18.0.7'),
    seenAt('network', 'front', false, '172.18.0.7'),
    seenAt('network', 'front', true, '10.0.1.5'),
    seenAt('container', 'web', false, '10.0.1.5'),
  ];
  const reasonAfter = (count: number, known = topology): string => {
    const captures = new Map([['a', { hops: journey.slice(0, count), drops: [] }]]);
    const hops = hopsOf(path, captures);
    return explainFailure({ topology: known, path, port: 8080, outcome: 'silent', captures, hops }).reason;
  };
  assert.deepEqual(
    [1, 2, 3, 4].map((count) => reasonAfter(count)),
    [
      'packets are lost on a between the host and the gateway of network front',
      'the gateway of network front on a does not forward the packets',
      'packets are lost on a between the gateway of network front and container web',
      'web receives the packets but does not reply',
    ],
  );
  assert.equal(
    reasonAfter(2, topologyOf(observe(['10.0.1.5']))),
    'the gateway of network front on a does not translate between 10.0.1.5 and 172.18.0.7',
  );
  assert.equal(reasonAfter(4, topologyOf(observe(['10.0.1.6']))), reasonAfter(4));
});
