import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FlowInput } from '../../../proto/gen/tallship/v1/Flow.ts';
import type { Service } from '../../../proto/model/index.ts';
import { withDefaults } from '../../../proto/rpc/index.ts';
import { blockedFlows } from './policy-preview.ts';
import { suggestPolicies } from './policy-suggestion.ts';
import { RecordedTraffic, type Connection, type Specs } from './recorded-traffic.ts';

const allowTo = 'tallship.allow-to';
const names = new Set(['app', 'peer']);
const app = { kind: 'container', service: 'app', address: '10.1.0.11' };
const peer = { kind: 'container', service: 'peer', address: '10.1.0.12' };

const serviceOf = (labels = {}): Service =>
  withDefaults('Service', { spec: { name: 'app', labels, task: { networks: [{ network: 'n' }] } } });
const specsOf = (labels = {}): Specs => new Map([['app', serviceOf(labels).spec]]);

function connectionsOf(flows: FlowInput[], specs = specsOf()): Connection[] {
  const traffic = new RecordedTraffic(names, names);
  traffic.add(withDefaults('NodeReport', { flows }));
  return traffic.list(specs);
}

function suggestedAllowTo(connections: readonly Connection[]): string | undefined {
  const networks = [withDefaults('Network', { id: 'n', spec: { driver: 'overlay' } })];
  const input = { stack: 's', services: [serviceOf()], tasks: [], networks, known: names, startMs: 0, endMs: 0 };
  return suggestPolicies({ ...input, connections }).services[0]?.labels[allowTo];
}

test('a datagram that leaves for a group through a gateway bridge needs a rule for that group alone', () => {
  const connections = connectionsOf([
    { source: app, destination: { kind: 'external', address: '224.0.0.251' }, protocol: 'udp', port: 5353 },
    { source: app, destination: { kind: 'external', address: '224.0.0.22' }, protocol: '2' },
  ]);
  const blockedBy = (rules: string): string[] =>
    blockedFlows(connections, specsOf(), specsOf({ [allowTo]: rules }), []).map(({ flow }) => flow);
  assert.equal(suggestedAllowTo(connections), '224.0.0.251:5353/udp');
  assert.deepEqual(blockedBy('224.0.0.251:5353/udp'), []);
  assert.deepEqual(blockedBy('none'), ['app -> 224.0.0.251:5353/udp']);
});

test('a port that was reached by a group, or by a virtual IP that sends nothing, is not taken for an ephemeral one', () => {
  const udp = { protocol: 'udp', network: 'net' };
  const question = { ...udp, source: peer, destination: app, port: 7600, via: 'multicast' };
  const suggestedFor = (...ways: string[]): string | undefined =>
    suggestedAllowTo(
      connectionsOf([question, ...ways.map((via) => ({ ...udp, source: app, destination: peer, port: 45_000, via }))]),
    );
  assert.match(suggestedFor('') ?? '', /peer:32768-60999\/udp$/);
  assert.match(suggestedFor('vip') ?? '', /peer:45000\/udp$/);
  assert.match(suggestedFor('', 'multicast') ?? '', /peer:45000\/udp$/);
  const answer = { ...udp, source: app, destination: peer, port: 45_000, via: 'vip' };
  const compose = new Map([['peer', serviceOf({ 'tallship.behavior': 'compose' }).spec]]);
  assert.match(suggestedAllowTo(connectionsOf([question, answer], compose)) ?? '', /peer:32768-60999\/udp$/);
});

test('a published port is open to outside clients only if the networks let them reach it', () => {
  const spec = {
    name: 'app',
    ports: [{ targetPort: 80, protocol: 'TCP' as const }],
    task: { networks: [{ network: 'n' }] },
  };
  const input = {
    stack: 's',
    services: [withDefaults('Service', { spec })],
    tasks: [],
    known: names,
    startMs: 0,
    endMs: 0,
  };
  const connections = connectionsOf([{ source: peer, destination: app, protocol: 'udp', port: 53, network: 'net' }]);
  const allowFrom = (internal: boolean): string => {
    const networks = [withDefaults('Network', { id: 'n', spec: { driver: 'overlay', internal } })];
    return suggestPolicies({ ...input, networks, connections }).services[0]?.labels['tallship.allow-from'] ?? '';
  };
  assert.match(allowFrom(false), /external:80$/);
  assert.match(allowFrom(true), /peer:53\/udp$/);
});
