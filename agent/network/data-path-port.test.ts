import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../proto/rpc/index.ts';
import { firewallState, hostState } from './namespaces/host-plan.ts';

test("the tunnel and its firewall rule use the cluster's data path port", () => {
  for (const [vtepPort, port] of [
    [0, 4789],
    [7789, 7789],
  ] as const) {
    const self = decode('NodeAddress', encode('NodeAddress', { network: { vtepAddress: '192.0.2.1', vtepPort } }));
    const cluster = { self, peers: [], published: [], states: new Map(), underlayMtu: 1500, localVtep: '' };
    const model = { networks: [], sandboxes: [], uplinkMtu: 1500, hasIpv6: true, adoptedMacs: new Map(), cluster };
    assert.partialDeepStrictEqual(hostState(model).links, [{ vxlan: { port } }]);
    assert.equal(firewallState(model).ingress?.tunnelPort, port);
  }
});
