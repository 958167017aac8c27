import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { HopObservation } from '../../../proto/model/index.ts';
import type { Host } from '../model.ts';
import { pairsOf } from '../check/pairs.ts';
import { lostInTransit } from './causes.ts';
import { explainFailure } from './explain.ts';
import { hopsOf } from './hops.ts';
import { backendsOf, findContainers, parseTarget, pathTo, type TracePath } from './trace-path.ts';

const task = 'abcdefghijklmnopqrstuvwxy';
const overlay = {
  id: 'net',
  name: 'shop',
  driver: 'overlay',
  vni: 7,
  subnets: ['10.0.1.0/24'],
  ports: [],
  remote: [],
  virtualAddresses: [{ address: '10.0.1.2', backends: ['10.0.1.4', '10.0.1.5'] }],
};
const host = (name: string, ...containers: readonly [string, string][]): Host => ({
  name,
  address: '',
  seen: {
    nodeId: `id-${name}`,
    vtep: '192.0.2.1',
    addresses: [name === 'a' ? '192.0.2.1' : '192.0.2.9'],
    vtepPort: 7789,
    networks: [overlay],
    containers: containers.map(([container, address]) => ({
      id: `id-of-${container}`,
      name: container,
      devices: [{ name: 'eth0', networkId: 'net', mac: '', up: true, addresses: [`${address}/24`] }],
    })),
    publishedPorts: [],
    differences: [],
  },
});
const hosts = [
  host('a', [`shop_web.1.${task}`, '10.0.1.3'], [`shop_api.1.${task}`, '10.0.1.4']),
  host('b', [`shop_api.2.${task}`, '10.0.1.5']),
];
const topology = { hosts, services: {} };

function pathFromSender(address: string): TracePath {
  const [from] = findContainers(topology, 'shop_web');
  assert.ok(from);
  return pathTo(topology, from, address);
}

test('containers are found by task, service and id, targets with and without a port', () => {
  const names = (reference: string): string[] => findContainers(topology, reference).map((each) => each.host);
  assert.deepEqual(['shop_api', 'shop_api.2', 'id-of-shop_web', 'api'].map(names), [['a', 'b'], ['b'], ['a'], []]);
  assert.deepEqual(['api', 'api:80', 'fd00::7', '[fd00::7]:80'].map(parseTarget), [
    { name: 'api', port: 0 },
    { name: 'api', port: 80 },
    { name: 'fd00::7', port: 0 },
    { name: 'fd00::7', port: 80 },
  ]);
  assert.throws(() => parseTarget('api:70000'), /invalid port/);
  assert.deepEqual(parseTarget('api:80/tcp'), { name: 'api', port: 80 });
  for (const text of ['api:53/udp', 'api:53/UDP', '[fd00::7]:9/sctp'])
    assert.throws(() => parseTarget(text), /only TCP ports/);
  assert.deepEqual(backendsOf(topology, pathFromSender('10.0.1.5').from, '10.0.1.2'), ['10.0.1.4', '10.0.1.5']);
});

test('each host asks every container of the others', () => {
  assert.deepEqual(
    pairsOf(
      topology,
      () => false,
      () => [],
    ).batches.map(({ source, pairs }) => [source.host, pairs.map(({ address }) => address)]),
    [
      ['a', ['10.0.1.5']],
      ['b', ['10.0.1.3', '10.0.1.4']],
    ],
  );
});

function explain(way: TracePath, a: readonly HopObservation[], b: readonly HopObservation[]): string {
  const captures = new Map(Object.entries({ a: { hops: a, drops: [] }, b: { hops: b, drops: [] } }));
  return explainFailure({ topology, path: way, port: 80, outcome: 'silent', captures, hops: hopsOf(way, captures) })
    .reason;
}

const observation = (
  place: HopObservation['place'],
  id: string,
  leaving: boolean,
  way: HopObservation['way'] = 'there',
): HopObservation => ({
  place,
  id,
  device: '',
  leaving,
  way,
  tunnelled: place === 'host',
});

test('a connection is lost behind the last place that its packets passed', () => {
  const way = pathFromSender('10.0.1.5');
  const onA = [observation('container', `id-of-shop_web.1.${task}`, true), observation('network', 'net', true)];
  const reasonFor = (a: readonly HopObservation[], b: readonly HopObservation[]): string | undefined =>
    explain(way, a, b);
  assert.match(reasonFor([], []) ?? '', /no packets leave shop_web.1/);
  assert.match(reasonFor(onA, []) ?? '', /^a sends no packets to b:/);
  const sent = [...onA, observation('host', '', true)];
  assert.match(reasonFor(sent, []) ?? '', /^packets from a do not reach b$/);
  const came = [observation('host', '', false)];
  assert.match(reasonFor(sent, came) ?? '', /^b drops incoming VXLAN packets/);
  assert.match(
    reasonFor(sent, [...came, observation('network', 'net', false)]) ?? '',
    /network shop on b does not forward the packets/,
  );
  const arrived = [
    ...came,
    observation('network', 'net', true),
    observation('container', `id-of-shop_api.2.${task}`, false),
  ];
  assert.match(reasonFor(sent, arrived) ?? '', /^shop_api.2 receives the packets but does not reply/);
  const answered = [
    observation('container', `id-of-shop_api.2.${task}`, true, 'back'),
    observation('network', 'net', true, 'back'),
    observation('host', '', true, 'back'),
  ];
  assert.match(reasonFor(sent, [...arrived, ...answered]) ?? '', /^packets from b do not reach a/);
});

test('an address that nobody has is told as such', () => {
  const way = pathFromSender('10.0.1.99');
  assert.match(explain(way, [], []), /no container on network shop has this address/);
});

test('the data path port is blamed only if other traffic passes', () => {
  const reasonFor = (from: string, to: string, answers: boolean): string =>
    lostInTransit(topology, { from, to, encrypted: false }, answers).reason;
  assert.match(reasonFor('b', 'a', true), /^VXLAN \(7789\/udp\).*blocks that port/);
  assert.doesNotMatch(reasonFor('b', 'a', false), /7789/);
  assert.match(
    reasonFor('a', 'b', false),
    /192.0.2.1, which is on none of its interfaces \(it has 192.0.2.9\).*`tsctl cluster move 192.0.2.9`/,
  );
});
