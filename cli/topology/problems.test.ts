import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reducedMtuPathsOf, problemsOf } from './problems.ts';
import type { Observation, PathHealth } from '../../proto/model/index.ts';
import { pathsOf, summarizePaths } from './paths.ts';
import type { Host } from './model.ts';

const host = (
  name: string,
  vtep: string,
  poorPaths: readonly { vtep: string; mtu: number }[],
  more: Partial<Observation> = {},
): Host => {
  const empty = { networks: [], containers: [], publishedPorts: [], differences: [] };
  const seen = { nodeId: name, vtep, poorPaths, ...empty, ...more };
  return { name, address: vtep, seen, ...(more.paths === undefined && { isVersion1: true }) };
};

test('a closed tunnel is a problem of the hosts at its ends, a narrow one is told, and a dead host is named once', () => {
  const silent = { name: 'c', address: '10.0.0.3', seen: { error: 'node c is down' } };
  const hosts = [
    host('a', '10.0.0.1', [
      { vtep: '10.0.0.2', mtu: 0 },
      { vtep: '10.0.0.3', mtu: 0 },
    ]),
    host('b', '10.0.0.2', [{ vtep: '10.0.0.1', mtu: 1400 }]),
    silent,
  ];
  const [tunnel, ...others] = problemsOf({ hosts, services: {} });
  assert.match(tunnel?.problem ?? '', /^no reply from b over VXLAN$/);
  assert.deepEqual(others, [{ host: 'c', problem: 'node c is down' }]);
  assert.deepEqual(reducedMtuPathsOf({ hosts, services: {} }), ['b to a: 1400 bytes']);
});

const path = (nodeId: string, more: Partial<PathHealth>): PathHealth => ({
  nodeId,
  vtep: '',
  encrypted: false,
  state: 'up',
  sinceMs: 0,
  sent: 100,
  loss: 0,
  ...more,
});

test('an older agent whose ICMP probe is filtered raises no alarm, and its paths count as untested', () => {
  const hosts = [
    host('a', '10.0.0.1', [{ vtep: '10.0.0.2', mtu: 0 }]),
    host('b', '10.0.0.2', [], { paths: [path('a', { rttMs: 2, mtu: 1500 })] }),
  ];
  const topology = { hosts, services: {} };
  assert.deepEqual(problemsOf(topology), []);
  assert.equal(
    summarizePaths(topology, pathsOf(topology)),
    '1 of 2 up, 1 not tested, round trip 2.0 ms, packets up to 1500 bytes',
  );
});

test('loss and an unrepaired black hole are problems, and an unmeasured path is not', () => {
  const problemFor = (more: Partial<PathHealth>): string => {
    const hosts = [host('a', '10.0.0.1', [], { paths: [path('b', more)] }), host('b', '10.0.0.2', [])];
    return problemsOf({ hosts, services: {} })[0]?.problem ?? '';
  };
  assert.equal(problemFor({ state: 'lossy', loss: 0.2 }), '20% packet loss (20 of 100 probes) to b over VXLAN');
  assert.match(problemFor({ mtu: 1400, blackHole: 'unrepaired' }), /^MTU black hole: packets above 1400 bytes/);
  assert.equal(problemFor({ mtu: 1400, blackHole: 'repaired' }), '');
  assert.equal(problemFor({ state: 'unknown' }), '');
});

test('a node that has the address of another is named', () => {
  const hosts = [host('a', '10.0.0.1', [], { addresses: ['10.0.0.1', '10.0.0.2'] }), host('b', '10.0.0.2', [])];
  assert.deepEqual(problemsOf({ hosts, services: {} }), [
    { host: 'a', problem: 'duplicate address 10.0.0.2: it belongs to node b, but a has it too' },
  ]);
});

test('a worker names a broken path by the address of its peer', () => {
  const hosts = [host('a', '10.0.0.1', [], { paths: [path('b', { vtep: '10.0.0.2', state: 'down' })] })];
  assert.deepEqual(problemsOf({ hosts, services: {} }), [{ host: 'a', problem: 'no reply from 10.0.0.2 over VXLAN' }]);
});
