import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Flow, Health } from '../api.ts';
import { describeDomain } from '../source/domains.ts';
import { sampleCluster } from '../testing/sample-cluster.ts';
import { demoCluster } from '../testing/demo-cluster.ts';
import { markedEntries } from './entries.ts';
import { selectedId } from './graph.ts';
import { pathTo, type Scope } from './groups.ts';
import { isFaulty } from './health.ts';
import { hostGraph } from './host-graph.ts';
import { modelOf } from './model.ts';
import { incidentsOf, selectionOf } from './problems.ts';
import { search } from './search.ts';
import { serviceGraph } from './service-graph.ts';

const all: Scope = { stack: undefined, path: [], area: { width: 858, height: 524 } };
const small = { hosts: 4, stacks: 1, replicas: 1 };
const large = sampleCluster({ hosts: 100, stacks: 20, replicas: 25, cuts: ['h17 h42', 'h91 h92'] });

test("a problem of the leader's list selects what it is about", () => {
  const texts = { id: '', object: '', title: '', cause: '', command: '', health: 'failed', sinceMs: 0 } as const;
  const select = (kind: string, serviceIds: string[], nodeIds: string[]): unknown =>
    selectionOf({ ...texts, kind, serviceIds, nodeIds });
  assert.deepEqual(select('link-down', [], ['a', 'b']), { kind: 'tunnels', from: ['a'], to: ['b'] });
  assert.deepEqual(select('of-a-later-release', ['s', 't'], ['a']), { kind: 'service', id: 's' });
  assert.deepEqual(select('node-down', [], ['a']), { kind: 'host', id: 'a' });
  assert.equal(select('backup-failed', [], []), undefined);
});

test('a service has the severity of the worst problem that names it', () => {
  const snapshot = sampleCluster(small);
  const [a = '', b = '', c = ''] = snapshot.services.map(({ id }) => id);
  const common = { id: '', kind: '', object: '', title: '', cause: '', command: '', nodeIds: [], sinceMs: 0 };
  const { services } = modelOf(snapshot, [
    { ...common, health: 'degraded', serviceIds: [a, b] },
    { ...common, health: 'failed', serviceIds: [a] },
  ]);
  assert.deepEqual(
    [a, b, c].map((id) => services.find((one) => one.id === id)?.health),
    ['failed', 'degraded', 'ok'],
  );
});

test('a failed deploy colours the services of its stack whose update is paused', () => {
  const snapshot = sampleCluster(small);
  const base = snapshot.services[0] ?? assert.fail();
  const progress = (state: string) => ({ state, message: '', startedAtMs: 0, wanted: 1, versions: [] });
  const services = [
    { ...base, id: 'a', stack: 'shop', progress: progress('update paused') },
    { ...base, id: 'b', stack: 'shop', progress: progress('rollback paused') },
    { ...base, id: 'c', stack: 'shop', progress: progress('updating') },
    { ...base, id: 'd', stack: 'shop', progress: undefined },
    { ...base, id: 'e', stack: 'blog', progress: progress('update paused') },
  ];
  const common = { id: '', title: '', cause: '', command: '', serviceIds: [], nodeIds: [], sinceMs: 0 };
  const faultsOf = (kind: string): string[] =>
    modelOf({ ...snapshot, services }, [{ ...common, kind, object: 'shop', health: 'degraded' }])
      .services.filter(isFaulty)
      .map(({ id }) => id);
  assert.deepEqual(faultsOf('deploy-failed'), ['a', 'b']);
  assert.deepEqual(faultsOf('disk-low'), []);
});

test("only the leader's list makes a link or a connection faulty", () => {
  const demo = demoCluster({ services: 25, cuts: ['h1 h2'] });
  const snapshot = { ...demo, flows: demo.flows.map((flow) => ({ ...flow, refused: flow.connections + 1 })) };
  const faultsOf = (problems: Parameters<typeof modelOf>[1]): string[] => {
    const { links, connections } = modelOf(snapshot, problems);
    return [...links, ...connections].filter(isFaulty).map(({ from, to }) => `${from.id} ${to.id}`);
  };
  const common = { id: '', object: '', title: '', cause: '', command: '', health: 'failed', sinceMs: 0 } as const;
  assert.ok(faultsOf(undefined).includes('h1 h2'));
  assert.deepEqual(faultsOf([]), []);
  const ofLink = faultsOf([{ ...common, kind: 'link-down', serviceIds: [], nodeIds: ['h2', 'h3'] }]);
  assert.deepEqual([ofLink.includes('h2 h3'), ofLink.includes('h1 h2')], [true, false]);
  const ofService = faultsOf([{ ...common, kind: 'connections-failing', serviceIds: ['blog_web'], nodeIds: [] }]);
  assert.ok(ofService.length > 0 && ofService.every((ends) => ends.includes('blog_web')), ofService.join());
});

test("only the leader's list makes a service or a host faulty, and a host is not blamed for its links or services", () => {
  const demo = demoCluster({ services: 25, faults: true });
  const snapshot = { ...demo, hosts: demo.hosts.map((host) => ({ ...host, health: 'failed' as const })) };
  const common = { id: '', object: '', title: '', cause: '', command: '', health: 'degraded', sinceMs: 0 } as const;
  const { hosts, services } = modelOf(snapshot, [
    { ...common, kind: 'disk-low', serviceIds: [], nodeIds: ['h1'] },
    { ...common, kind: 'link-down', serviceIds: [], nodeIds: ['h2', 'h3'] },
    { ...common, kind: 'quorum-lost', serviceIds: ['blog_web'], nodeIds: ['h2'] },
    { ...common, kind: 'domain-failing', serviceIds: ['blog_web'], nodeIds: ['h4'] },
  ]);
  assert.deepEqual(
    [...hosts, ...services].filter(isFaulty).map(({ name, health }) => `${name} ${health}`),
    ['h1 degraded', 'h2 degraded', 'blog_web degraded'],
  );
});

test('a consequence is under its cause, or by itself if its cause is not shown', () => {
  const texts = { kind: '', object: '', title: '', cause: '', command: '', serviceIds: [], nodeIds: [], sinceMs: 0 };
  const entries = Object.entries({ a: undefined, b: 'elsewhere', c: 'a' }).map(([id, causedBy]) => ({
    ...texts,
    health: 'failed' as const,
    id,
    causedBy,
  }));
  assert.deepEqual(
    incidentsOf(entries).map(({ cause, consequences }) => [cause, ...consequences].map(({ id }) => id).join()),
    ['a,c', 'b'],
  );
});

test('the line from a domain follows the share of failed requests, once there are five of them', () => {
  const snapshot = demoCluster({ services: 5 });
  const line = (count: number, errors: number): string => {
    const services = snapshot.services.map((one) => ({
      ...one,
      requests: one.requests && { perSecond: count / 60, count, errors },
    }));
    const edge = serviceGraph(modelOf({ ...snapshot, services }), all).edges.at(-1);
    return `${edge?.health}: ${edge?.label}`;
  };
  assert.deepEqual(
    [line(0, 0), line(4, 4), line(100_000, 5), line(100, 9), line(100, 37)],
    ['unknown: ', 'unknown: ', 'unknown: ', 'degraded: 9.0% failed', 'failed: 37% failed'],
  );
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

test('an MTU black hole marks its link, and does not fail traffic that works', () => {
  const snapshot = sampleCluster({ ...small, hosts: 2 });
  const tunnels = snapshot.tunnels.map((tunnel) => ({ ...tunnel, health: 'degraded' as const, blackHole: true }));
  assert.deepEqual(
    markedEntries(modelOf({ ...snapshot, tunnels })).map(({ title }) => title),
    ['h1 ↔ h2'],
  );
});

test('a link is not called healthy or encrypted without evidence', () => {
  const snapshot = sampleCluster({ ...small, hosts: 2 });
  const encrypted = snapshot.tunnels.map((tunnel) => ({ ...tunnel, encrypted: true }));
  const edges = [[], snapshot.tunnels, [...snapshot.tunnels, ...encrypted], encrypted].flatMap(
    (tunnels) => hostGraph(modelOf({ ...snapshot, tunnels }), all).edges,
  );
  assert.deepEqual(
    edges.map((edge) => `${edge.health} ${edge.encryptedShare}`),
    ['unknown 0', 'ok 0', 'ok 0.5', 'ok 1'],
  );
});

test('100 hosts are grouped without hiding a fault', () => {
  const model = modelOf(large);
  const { nodes, edges } = hostGraph(model, all);
  assert.equal(nodes.length, 10);
  assert.deepEqual(
    edges.filter(isFaulty).map(({ label }) => label),
    ['h17 ↔ h42 down'],
  );
  assert.deepEqual(
    nodes.filter(isFaulty).map(({ name }) => name),
    ['h91 … h100'],
  );
  const opened = markedEntries(model)
    .slice(0, 2)
    .map(({ selection }) =>
      selectedId(hostGraph(model, { ...all, path: pathTo(model, all, selection) ?? [] }), selection),
    );
  assert.deepEqual(opened, ['h17 other-hosts', 'h91 h92']);
  assert.equal(hostGraph(model, { ...all, path: ['range:9'] }).edges.find(isFaulty)?.label, 'down');
});

test('every service can be reached through the cards, with many stacks, few or none', () => {
  for (const stacks of [200, 25, 2, 1, 0]) {
    const model = modelOf(demoCluster({ services: 200, stacks }));
    const reach = (path: readonly string[]): string[] =>
      serviceGraph(model, { ...all, path }).nodes.flatMap(({ kind, id }) => {
        if (kind === 'group') return reach([...path, id]);
        if (kind !== 'service') return [];
        assert.deepEqual(pathTo(model, all, { kind, id }), path);
        return [id];
      });
    assert.deepEqual(reach([]).sort(), model.services.map(({ id }) => id).sort());
  }
});

test('a window of 1280 × 720 shows up to 25 services of one stack, or 30 stacks', () => {
  const first = (services: number, stacks: number): string | undefined => {
    const { frames, nodes } = serviceGraph(modelOf(demoCluster({ services, stacks })), all);
    return (frames[0] ?? nodes[0])?.name;
  };
  assert.deepEqual(
    [first(25, 1), first(26, 1), first(60, 30), first(62, 31), first(5, 0)],
    ['shop', 'api … image-thumbnailer2', 'analytics', 'analytics … blog', 'No stack'],
  );
});

test('a closed stack shows its faults, rollouts and denials first', () => {
  const { nodes } = serviceGraph(modelOf(demoCluster({ services: 25, faults: true })), all);
  assert.deepEqual(
    nodes.map(({ name, health, detail }) => `${name} ${health}: ${detail}`),
    [
      'auth ok: rolling back',
      'billing degraded: 1 failing',
      'blog degraded: 1 failing',
      'monitoring ok: canary 10%',
      'shop failed: 2 failing',
    ],
  );
  assert.deepEqual(
    nodes
      .at(-1)
      ?.lines?.slice(0, 5)
      .map(({ mark, name, detail }) => `${mark} ${name} ${detail}`),
    [
      'failed cache 0/1',
      'failed api → cache refused',
      'rollout api updating, 2/4 done',
      'denied web → db denied',
      'domain shop.example.com ',
    ],
  );
});

test('a closed stack shows failing traffic to addresses outside the cluster', () => {
  const snapshot = demoCluster({ services: 25 });
  const flows = snapshot.flows.map((flow) =>
    flow.from.id === 'shop_worker' && flow.to.id === 'outbound' ? { ...flow, unanswered: 99 } : flow,
  );
  const faulty = serviceGraph(modelOf({ ...snapshot, flows }), all).nodes.filter(isFaulty);
  assert.deepEqual(
    faulty.map(({ lines }) => lines?.[0]?.name),
    ['worker → 203.0.113.25'],
  );
});

test('the filter leaves one stack with its domain and the stacks that it talks to, and its tasks on the hosts', () => {
  const model = modelOf(demoCluster({ services: 25 }));
  const { frames, edges } = serviceGraph(model, { ...all, stack: 'blog' });
  assert.deepEqual(
    frames.map(({ name }) => name),
    ['blog'],
  );
  assert.deepEqual(
    edges.map(({ id, name }) => name || id),
    [
      'blog_api → auth',
      'blog_api → blog_cache',
      'blog_api → blog_db',
      'blog_web → blog_api',
      'domain:blog_web blog_web',
    ],
  );
  assert.equal(hostGraph(model, { ...all, stack: 'blog' }).nodes.flatMap(({ dots }) => dots).length, 9);
  assert.deepEqual(serviceGraph(model, { ...all, stack: '' }).nodes, []);
});

test("the line from a domain has the state of its service's worst route", () => {
  const snapshot = demoCluster({ services: 25 });
  const line = (...states: string[]): string => {
    const domains = states.map((health) =>
      describeDomain(decode('RouteStatus', encode('RouteStatus', { serviceId: 'blog_web', health }))),
    );
    const { edges } = serviceGraph(modelOf(snapshot, [], domains), { ...all, stack: 'blog' });
    const edge = edges.find(({ source }) => source === 'domain:blog_web');
    return `${edge?.health}: ${edge?.label}`;
  };
  assert.equal(line('healthy'), 'unknown: ');
  assert.equal(line('down'), 'failed: down');
  assert.equal(line('maintenance'), 'degraded: maintenance');
  assert.equal(line('healthy', 'maintenance', 'down'), 'failed: 1 of 3 down');
});

test('a denial is no problem, and hides no fault of the same connection', () => {
  const snapshot = sampleCluster(small);
  const look = (isAudit: boolean, refused: number): unknown[] => {
    const denied = { count: 7, rule: 'allow-from of app1_api', isAudit };
    const model = modelOf({
      ...snapshot,
      flows: snapshot.flows.slice(0, 1).map((flow) => ({ ...flow, denied, refused })),
    });
    const [edge] = serviceGraph(model, all).edges;
    return [edge?.denial, edge?.label, model.connections.filter(isFaulty).length];
  };
  assert.deepEqual(look(false, 0), ['denied', '7 denied', 0]);
  assert.deepEqual(look(true, 0), ['audit', '7 would be denied', 0]);
  assert.deepEqual(look(true, 50), [undefined, '50 refused', 1]);
});

test('search finds names, labels and addresses', () => {
  const find = (query: string): string[] => search(modelOf(sampleCluster(small)), query).map(({ title }) => title);
  assert.deepEqual(['H2 ', 'app1 tier=db', '10.0.1.1', '.*'].map(find), [['h2'], ['app1_db'], ['app1_api.1'], []]);
});
