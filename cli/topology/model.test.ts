import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reducedMtuPathsOf, problemsOf, type Host } from './model.ts';

const host = (name: string, vtep: string, poorPaths: readonly { vtep: string; mtu: number }[]): Host => {
  const empty = { networks: [], containers: [], publishedPorts: [], differences: [] };
  return { name, address: vtep, seen: { nodeId: name, vtep, poorPaths, ...empty } };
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
  assert.match(tunnel?.problem ?? '', /^no reply from b over VXLAN; is the data path port .*4789.* open/);
  assert.deepEqual(others, [{ host: 'c', problem: 'node c is down' }]);
  assert.deepEqual(reducedMtuPathsOf({ hosts, services: {} }), ['b to a: 1400 bytes']);
});
