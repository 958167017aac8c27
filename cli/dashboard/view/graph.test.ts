import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Flow, Health } from '../api.ts';
import { sampleCluster } from '../testing/sample-cluster.ts';
import { place, ring, route, wrapRows, type Positions } from './geometry.ts';
import { selectedId, type Graph } from './graph.ts';
import { groupContaining, servicesShownMax } from './groups.ts';
import { isFaulty } from './health.ts';
import { hostGraph } from './host-graph.ts';
import { modelOf } from './model.ts';
import { problemsOf } from './problems.ts';
import { search } from './search.ts';
import { serviceGraph } from './service-graph.ts';

const small = { hosts: 4, stacks: 1, replicas: 1 };
const large = sampleCluster({ hosts: 100, stacks: 20, replicas: 25, cuts: ['h17 h42', 'h91 h92'] });

test('a healthy cluster has no problems, and a cut comes before the traffic that it breaks', () => {
  const titles = (...cuts: string[]): string[] =>
    problemsOf(modelOf(sampleCluster({ ...small, cuts }))).map(({ title }) => title);
  assert.deepEqual(titles(), []);
  assert.deepEqual(titles('h1 h2'), ['Link h1 ↔ h2 is down', 'app1_web → app1_api']);
  assert.deepEqual(titles('h1 h2', 'h1 h3', 'h1 h4'), ['h1 has 3 failing links', 'app1_web → app1_api']);
});

test('traffic is rated by its share of failures, whatever its protocol', () => {
  const snapshot = sampleCluster(small);
  const rate = (change: Partial<Flow>): Health | undefined =>
    modelOf({ ...snapshot, flows: snapshot.flows.map((flow) => ({ ...flow, ...change })) }).connections[0]?.health;
  const changes = [
    {},
    { refused: 1 },
    { unanswered: 50 },
    { connections: 0, stalled: 3 },
    { protocol: 'udp', unanswered: 100 },
  ];
  assert.deepEqual(changes.map(rate), ['ok', 'degraded', 'failed', 'failed', 'failed']);
});

test('an MTU black hole is a problem of its link, and does not fail traffic that works', () => {
  const snapshot = sampleCluster({ ...small, hosts: 2 });
  const tunnels = snapshot.tunnels.map((tunnel) => ({ ...tunnel, health: 'degraded' as const, blackHole: true }));
  assert.deepEqual(
    problemsOf(modelOf({ ...snapshot, tunnels })).map(({ title }) => title),
    ['Link h1 ↔ h2 has an MTU black hole'],
  );
});

test('a link is not called healthy or encrypted without evidence', () => {
  const snapshot = sampleCluster({ ...small, hosts: 2 });
  const encrypted = snapshot.tunnels.map((tunnel) => ({ ...tunnel, encrypted: true }));
  const edges = [[], snapshot.tunnels, [...snapshot.tunnels, ...encrypted], encrypted].flatMap(
    (tunnels) => hostGraph(modelOf({ ...snapshot, tunnels }), '').edges,
  );
  assert.deepEqual(
    edges.map((edge) => `${edge.health} ${edge.encryptedShare}`),
    ['unknown 0', 'ok 0', 'ok 0.5', 'ok 1'],
  );
});

test('100 hosts are grouped without hiding a fault', () => {
  const model = modelOf(large);
  const { nodes, edges } = hostGraph(model, '');
  assert.equal(nodes.length, 10);
  assert.deepEqual(
    edges.filter(isFaulty).map(({ label }) => label),
    ['h17 ↔ h42 down'],
  );
  assert.deepEqual(
    nodes.filter(isFaulty).map(({ name }) => name),
    ['h91 … h100'],
  );
  const opened = problemsOf(model)
    .slice(0, 2)
    .map(({ selection }) => selectedId(hostGraph(model, groupContaining(model, 'hosts', selection)), selection));
  assert.deepEqual(opened, ['h17 other-hosts', 'h91 h92']);
  assert.equal(hostGraph(model, 'hosts:9').edges.find(isFaulty)?.label, 'down');
});

test('every service is in one small group, with many stacks, few or none', () => {
  for (const stackOf of [(id: string) => id, (id: string) => id.slice(0, 5), () => '']) {
    const model = modelOf({
      ...large,
      tunnels: [],
      services: large.services.map((one) => ({ ...one, stack: stackOf(one.id) })),
    });
    const groups = serviceGraph(model, '').nodes;
    const opened = groups.map(({ id }) => serviceGraph(model, id).nodes.filter(({ kind }) => kind === 'service'));
    assert.ok([groups, ...opened].every(({ length }) => length <= servicesShownMax));
    assert.equal(opened.flat().flatMap(({ tasks }) => tasks).length, 2000);
  }
});

test('search finds names, labels and addresses', () => {
  const find = (query: string): string[] => search(modelOf(sampleCluster(small)), query).map(({ title }) => title);
  assert.deepEqual(['H2 ', 'app1 tier=db', '10.0.1.1', '.*'].map(find), [['h2'], ['app1_db'], ['app1_api.1'], []]);
});

const hostsOnly = (hosts: number): Graph => hostGraph(modelOf(sampleCluster({ ...small, hosts })), '');

test('a new node moves no other node and overlaps none', () => {
  let current: Positions = new Map();
  for (let count = 1; count <= 12; count += 1) {
    const graph = hostsOnly(count);
    const next = place(graph, { current, remembered: current, fresh: ring(graph.nodes) });
    const added = next.get(`h${count}`) ?? assert.fail();
    for (const [id, point] of current) {
      assert.deepEqual(next.get(id), point);
      assert.ok(Math.abs(point.x - added.x) > 164 || Math.abs(point.y - added.y) > 68);
    }
    current = next;
  }
});

test('edges bend around nodes, and long rows wrap', () => {
  const row = ({ nodes }: Graph): Positions => new Map(nodes.map(({ id }, index) => [id, { x: 300 * index, y: 0 }]));
  const bent = route(hostsOnly(3), row(hostsOnly(3))).filter(({ bend }) => bend !== 0);
  assert.deepEqual(
    bent.map(({ edge }) => edge.id),
    ['h1 h3'],
  );
  assert.equal(Map.groupBy(wrapRows(hostsOnly(12), row(hostsOnly(12))).values(), ({ y }) => y).size, 2);
});
