import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Snapshot } from '../api.ts';
import { describeContainers } from '../source/containers.ts';
import { describeObjects } from '../source/objects.ts';
import { sampleCluster } from '../testing/sample-cluster.ts';
import { modelOf } from './model.ts';
import { elide } from './short-names.ts';
import { pictureOf, type Picture } from './topology.ts';

const sample = sampleCluster({ hosts: 2, stacks: 2, replicas: 1 });
const draw = (changes: Partial<Snapshot>): Picture => pictureOf(modelOf({ ...sample, ...changes }));

/** One line for each row: its network, its label, its note, and its chips with their hosts. */
function linesOf({ columns, bands }: Picture): string[] {
  return bands.flatMap((band) =>
    band.rows.map(({ label, note, cells }) => {
      const chips = [...cells].flatMap(([index, own]) => own.map(({ text }) => `${columns[index]?.label}=${text}`));
      return [band.label, label, note, ...chips].filter(Boolean).join(' | ');
    }),
  );
}

test('different hosts never get the same label', () => {
  const labelsOf = (...names: string[]): string[] =>
    draw({
      hosts: names.flatMap((name) => sample.hosts.slice(0, 1).map((host) => ({ ...host, id: name, name }))),
      tasks: [],
    }).columns.map(({ label }) => label);
  assert.deepEqual(labelsOf('db.fra.example.com', 'web.ams', 'web.fra', '192.0.2.7'), [
    '192.0.2.7',
    'db',
    'web.ams',
    'web.fra',
  ]);
  const [one = '', two = ''] = [1, 2].map((number) => `production-${number}-kubernetes-free`);
  assert.deepEqual(labelsOf(one, two, 'a-very-long-name-of-host-3'), ['a-very-l…of-host-3', one, two]);
  assert.equal(elide('👩‍👩‍👧'.repeat(9), 5), '👩‍👩‍👧👩‍👩‍👧…👩‍👩‍👧👩‍👩‍👧');
});

test("a service keeps its stack's name on a network of another stack", () => {
  const services = sample.services
    .filter(({ name }) => name.endsWith('web'))
    .map((one) => ({ ...one, networkIds: ['app1'] }));
  assert.deepEqual(linesOf(draw({ services })), [
    'app1_default | web | 1/1 running | h1=web',
    'app1_default | app2_web | 1/1 running | h1=app2_web',
  ]);
});

test('a task stays on its old network until an update replaces it, and a finished one does not look as if it ran', () => {
  const [service] = sample.services;
  const [task] = sample.tasks;
  assert.ok(service && task);
  const tasks = [
    { ...task, networkIds: ['app2'] },
    { ...task, hostId: 'h2', state: 'complete' },
    { ...task, hostId: 'removed' },
  ];
  assert.deepEqual(linesOf(draw({ services: [{ ...service, state: '' }], tasks })), [
    'app1_default | web | 2 networks | h2=web (complete) | no host=web',
    'app2_default | app1_web | 2 networks | h1=app1_web',
  ]);
});

test('a service publishes on one of its rows, and many ports are counted', () => {
  const ports = '127.0.0.1:53 → 53/udp, 180 → 80/tcp, 81 → 81/tcp';
  const publishedOf = (domains: string[]): unknown =>
    draw({
      services: sample.services.slice(0, 1).map((one) => ({ ...one, ports, domains, networkIds: ['app2', 'app1'] })),
    }).bands.map(({ rows }) => rows[0]?.published);
  assert.deepEqual(publishedOf([]), [['127.0.0.1:53/udp', '180 → 80/tcp', '81/tcp'], []]);
  assert.deepEqual(publishedOf(['a.test']), [['a.test', '127.0.0.1:53/udp', 'and 2 more'], []]);
});

test('`network_mode` leads through other sidecars to the owner, and a circle ends', () => {
  const modes = {
    vpn: '',
    app: 'service:vpn',
    log: 'service:app',
    off: 'none',
    plain: '',
    x: 'service:y',
    y: 'service:x',
  };
  const services = Object.entries(modes).map(([name, networkMode]) => {
    const task = { container: { networkMode }, networks: name === 'vpn' ? [{ network: 'back' }] : [] };
    return decode('Service', encode('Service', { id: name, spec: { name, task } }));
  });
  const networks = Object.entries({ back: 'overlay', none: 'none' }).map(([name, driver]) =>
    decode('Network', encode('Network', { id: name, spec: { name, driver } })),
  );
  const lines = linesOf(draw(describeObjects({ services, networks, nodes: [], tasks: [], endpoints: [] }, 0)));
  assert.deepEqual(
    lines.map((line) => line.replace(/ \| stopped/, '')),
    [
      'back | vpn',
      'back | app · via vpn',
      'back | log · via vpn',
      'none | off',
      'host-local | plain',
      'host-local | y · via x',
      'host-local | x · via y',
    ],
  );
});

test("standalone containers come from the managers' endpoints and from the nodes' latest statistics", () => {
  const endpoints = [
    { containerName: 'debug', nodeId: 'h1' },
    { containerName: 'gone', nodeId: 'h1', released: true },
    { containerName: 'lost', nodeId: 'h2' },
    { nodeId: 'h1' },
  ].map((one) => decode('Endpoint', encode('Endpoint', { ...one, networkId: 'app1' })));
  const reports = [[{ name: 'ended' }], [{ name: 'debug' }, { name: 'local' }, { name: 'web.1', taskId: 't' }]].map(
    (containers) => decode('NodeReport', encode('NodeReport', { nodeId: 'h1', containers })),
  );
  const hosts = sample.hosts.map((host) => (host.id === 'h2' ? { ...host, state: 'down' } : host));
  const containers = describeContainers(endpoints, hosts, reports, 0);
  assert.deepEqual(linesOf(draw({ services: [], containers })), [
    'app1_default | debug | container | h1=debug',
    'app1_default | lost | container | h2=lost',
    'host-local | local | container | h1=local',
  ]);
  assert.deepEqual(
    containers.map(({ health }) => health),
    ['ok', 'ok', 'failed'],
  );
});

test('an internal network is marked, and has no published port that another network carries', () => {
  const networks = sample.networks.map((one) => (one.id === 'app1' ? { ...one, isInternal: true as const } : one));
  const web = sample.services.find(({ name }) => name === 'app1_web') ?? assert.fail();
  const services = [{ ...web, ports: '8080 → 80/tcp', domains: [], networkIds: ['app1', 'app2'] }];
  const { bands } = draw({ networks, services, tasks: [] });
  assert.deepEqual(
    bands.map(({ notes, rows }) => [notes.includes('internal'), rows[0]?.published]),
    [
      [true, []],
      [false, ['8080 → 80/tcp']],
    ],
  );
});
