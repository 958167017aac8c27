import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Host, Problem } from '../api.ts';
import { sampleCluster } from '../testing/sample-cluster.ts';
import { hostGraph } from './host-graph.ts';
import { modelOf } from './model.ts';
import { badgesOf, withContact } from './problems.ts';
import { serviceGraph } from './service-graph.ts';

function problem(kind: string, fields: Partial<Problem> = {}): Problem {
  const text = { object: '', title: '', cause: '', command: '' };
  return { id: kind, kind, ...text, health: 'degraded', sinceMs: 0, serviceIds: [], nodeIds: [], ...fields };
}

test('the badge of the topology counts every problem, and those of the links and the hosts count only their own', () => {
  const others = [problem('crash-loop', { serviceIds: ['web'] }), problem('backup-failed')];
  const disk = problem('disk-low', { nodeIds: ['a'], health: 'failed' });
  const { topology, links, hosts } = badgesOf([...others, disk], []);
  assert.deepEqual(
    [topology?.text, topology?.health, links, hosts?.title],
    ['3', 'failed', undefined, '1 host problem'],
  );
  assert.equal(badgesOf([disk, problem('link-down', { nodeIds: ['a', 'b'] })], []).links?.title, '1 link problem');
  assert.deepEqual(badgesOf([], []), {});
});

test('without a quorum, a host has no contact only if the list names it', () => {
  const loss = [problem('quorum-lost', { nodeIds: ['lost'] })];
  const stateOf = (id: string, role: string, state: string): string =>
    withContact({ id, role, state } as Host, loss).state;
  assert.equal(stateOf('own', 'manager', 'no contact'), 'answering');
  assert.equal(stateOf('own', 'manager', 'reporting'), 'reporting');
  assert.equal(stateOf('lost', 'manager', 'no contact'), 'no contact');
  assert.equal(stateOf('other', 'worker', 'no contact'), 'unknown');
});

test('the badge of the hosts counts a problem that colours a host, although the problem names services too', () => {
  const where = { serviceIds: ['web'], nodeIds: ['a'] };
  const problems = [problem('proxy-blocked', { ...where, object: 'vm1' }), problem('crash-loop', where)];
  assert.equal(badgesOf(problems, [{ id: 'a', name: 'vm1' }]).hosts?.title, '1 host problem');
});

test('both ends of a failing link lose their check mark, but a host that only reports a failing domain does not', () => {
  const sample = sampleCluster({ hosts: 3, stacks: 1, replicas: 1 });
  const nodeIds = sample.hosts.map(({ id }) => id);
  const model = modelOf(sample, [
    problem('link-degraded', { nodeIds: nodeIds.slice(0, 2) }),
    problem('domain-failing', { nodeIds, serviceIds: ['web'] }),
  ]);
  const { nodes } = hostGraph(model, { stack: undefined, path: [] });
  assert.deepEqual(
    nodes.map(({ health, detail }) => [health, detail.endsWith('1 problem')]),
    [
      ['unknown', true],
      ['unknown', true],
      ['ok', false],
    ],
  );
});

test("a domain on the map has the colour of its certificate's problem", () => {
  const sample = sampleCluster({ hosts: 2, stacks: 1, replicas: 1 });
  const services = sample.services.slice(0, 1).map((service) => ({ ...service, domains: ['shop.test'] }));
  const scope = { stack: undefined, path: [], area: { width: 858, height: 524 } };
  const healthWith = (kind: string, health: Problem['health']): string | undefined => {
    const problems = [problem(kind, { health, object: '*.test', serviceIds: services.map(({ id }) => id) })];
    const { nodes } = serviceGraph(modelOf({ ...sample, services }, problems), scope);
    return nodes.find((node) => node.kind === 'domain')?.health;
  };
  assert.equal(healthWith('certificate-expiring', 'failed'), 'failed');
  assert.equal(healthWith('certificate-failed', 'degraded'), 'degraded');
  assert.equal(healthWith('backup-failed', 'failed'), 'unknown');
});
