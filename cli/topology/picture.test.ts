import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PathHealth } from '../../proto/model/index.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import type { Host } from './model.ts';
import { drawTopology, type PictureOptions } from './picture.ts';
import { overviewOf } from './summary.ts';
import { noWorkloads } from './workloads.ts';

const numbers = Array.from({ length: 20 }, (_, index) => index + 1);
const backends = numbers.map((number) => `10.0.1.${number}`);
const overlay = { id: 'shop', name: 'shop', driver: 'overlay', vni: 4097, subnets: [], ports: [], remote: [] };

/** Runs one task of `shop_web`. No path to or from the host `cut` works. */
function hostOf(number: number, cut: number): Host {
  const pathTo = (peer: number): PathHealth => {
    const state = [number, peer].includes(cut) ? 'down' : 'up';
    return { nodeId: `n${peer}`, vtep: `192.0.2.${peer}`, encrypted: false, state, sinceMs: 0, sent: 20, loss: 0 };
  };
  const devices = [{ name: 'eth0', networkId: 'shop', mac: '', up: true, addresses: [`10.0.1.${number}/24`] }];
  const seen = {
    nodeId: `n${number}`,
    vtep: `192.0.2.${number}`,
    networks: [{ ...overlay, virtualAddresses: [{ address: '10.0.1.200', backends }] }],
    containers: [{ id: `c${number}`, name: `shop_web.${number}`, devices }],
    publishedPorts: [80, 443, 8080, 8081].map((port) => ({ protocol: 'tcp', hostIp: '', port, targets: [] })),
    differences: [],
    paths: numbers.filter((peer) => peer !== number).map(pathTo),
  };
  return { name: `h${number}`, nodeId: seen.nodeId, address: seen.vtep, seen };
}

function draw({ cut = 0, isWide = false, subnets = {} }, listed?: PictureOptions['listed']): string {
  const hosts = numbers.map((number) => hostOf(number, cut)).toSorted((a, b) => a.name.localeCompare(b.name));
  const topology = { hosts, services: { '10.0.1.200': 'shop_web' } };
  const overview = isWide ? undefined : { ...overviewOf(topology, noWorkloads, []), subnets };
  const lines = drawTopology(topology, { columns: 80, paint: (_color, text) => text, traffic: [], overview, listed });
  assert.deepEqual(
    lines.filter(({ length }) => length > 80),
    [],
  );
  return lines.join('\n');
}

test('each of 20 hosts takes one line of 80 columns, in the order of their numbers', () => {
  const text = draw({});
  assert.match(
    text,
    /^ +HOST +ADDRESS +PATHS UP +SERVICES\nall subnets .*\n +h1 .*\n +h2 +192.0.2.2 +19 of 19 +shop_web.2\n/,
  );
  assert.match(text, /\n {2}shop_web 10.0.1.200 → 20 tasks on h1, h2, h3 and 17 more\n/);
  assert.ok(text.split('\n').length <= 38);
});

test('a host that is cut off fills a few lines', () => {
  const text = draw({ cut: 7 });
  assert.match(text, /\n +h6 .* 18 of 19 .*\n✗ h7 +192.0.2.7 +0 of 19/);
  assert.deepEqual(text.split('problems:\n')[1]?.split('\n'), [
    '  ✗ h1, h2, h3 and 16 more: no reply from h7 over VXLAN',
    '  ✗ h7: no reply from h1 over VXLAN',
    '  ✗ h7: no reply from h2 over VXLAN',
    '  ✗ h7: no reply from h3 over VXLAN',
    '  ✗ h7: and 16 more',
  ]);
});

test('the wide picture has every container and problem', () => {
  const text = draw({ cut: 7, isWide: true });
  assert.equal(text.match(/└ shop_web\.\d+ 10\.0\.1\.\d+/g)?.length, 20);
  assert.equal(text.match(/no reply from/g)?.length, 38);
  assert.match(text, /→ 20 tasks on h1, h2, h3 and 17 more/);
});

test("the problems are those of the leader's list, and a fault that is not on it yet is shown as a measurement", () => {
  const faults = [decode('OpenProblem', encode('OpenProblem', { title: 'h3 drifts', nodeIds: ['n3'] }))];
  const listed = draw({}, { entries: ['! h3 drifts'], faults });
  assert.deepEqual(listed.match(/^✗ h\d+/gm), ['✗ h3']);
  assert.match(listed, /\nproblems:\n! h3 drifts$/);
  const measured = draw({ cut: 7 }, { entries: [], faults: [] });
  assert.doesNotMatch(measured, /^(no )?problems/m);
  assert.match(measured, /^measured just now .*:\n {2}✗ h1, h2, h3 and 16 more: no reply from h7/m);
});

test('many hosts that are alone in their subnets share one group', () => {
  const subnets = Object.fromEntries(numbers.map((number) => [`h${number}`, `10.${Math.max(5, number)}.0.0/16`]));
  assert.deepEqual(draw({ subnets }).match(/^.*subnet.* hosts/gm), [
    'subnet 10.5.0.0/16  5 hosts',
    'other subnets  15 hosts',
  ]);
});

test('the listed links of a host that is cut off mark only that host', () => {
  const faults = numbers
    .filter((peer) => peer !== 7)
    .map((peer) =>
      decode('OpenProblem', encode('OpenProblem', { title: `link ${peer}`, nodeIds: [`n${peer}`, 'n7'] })),
    );
  assert.deepEqual(draw({ cut: 7 }, { entries: [], faults }).match(/^✗ h\d+|topology h\d+/gm), ['✗ h7', 'topology h7']);
});

test('a fault that every host has marks every host', () => {
  const nodeIds = numbers.map((number) => `n${number}`);
  const faults = [decode('OpenProblem', encode('OpenProblem', { title: 'drift', nodeIds }))];
  assert.equal(draw({}, { entries: [], faults }).match(/^✗ h\d+/gm)?.length, 20);
});

test("a host's many ports are wrapped within its box", () => {
  const host = hostOf(1, 0);
  const publishedPorts = numbers.map((number) => ({ protocol: 'tcp', hostIp: '', port: 1000 * number, targets: [] }));
  const topology = { hosts: [{ ...host, seen: { ...host.seen, publishedPorts, paths: [] } }], services: {} };
  const boxed = drawTopology(topology, { columns: 80, paint: (_color, text) => text, traffic: [] }).filter((line) =>
    line.startsWith('│'),
  );
  assert.match(boxed.join(), /ports 1000.*20000/);
  assert.ok(boxed.every(({ length }) => length <= 80));
});
