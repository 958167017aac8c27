import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { observationOf } from '../../topology/model.ts';
import { pastTopology } from './past-topology.ts';

process.env['TZ'] = 'UTC';

function problemsAt(atMs: number, state: string): string[] {
  const nodes = ['a', 'b', 'c'].map((id) => ({ id, description: { hostname: id } }));
  const paths = [
    { peerNodeId: 'b', peerHostname: 'b', startMs: 10_000, endMs: 40_000 },
    { peerNodeId: 'c', peerHostname: 'c', startMs: 15_000, endMs: 50_000 },
  ].map((path) => ({ nodeId: 'a', hostname: 'a', ...path }));
  const { hosts } = pastTopology(decode('TopologySnapshot', encode('TopologySnapshot', { atMs, nodes })), [
    { state, startMs: 10_000, endMs: 50_000, paths, impacts: [] },
  ]);
  return hosts.flatMap((host) =>
    (observationOf(host)?.differences ?? []).map((text) => `${host.name}: ${text.replaceAll('1970-01-01 00:', '')}`),
  );
}

test('a past moment shows only the paths that were failing then', () => {
  assert.deepEqual(problemsAt(45_000, 'down'), [
    'a: the path to c was down from 00:15 to 00:50',
    'c: the path to a was down from 00:15 to 00:50',
  ]);
  assert.deepEqual(problemsAt(12_000, 'mtu-blackhole'), [
    'a: the path to b had an MTU black hole from 00:10 to 00:40',
    'b: the path to a had an MTU black hole from 00:10 to 00:40',
  ]);
});
