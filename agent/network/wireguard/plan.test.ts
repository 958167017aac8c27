import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { wireguardMtu } from './addressing.ts';
import { LearnedEndpoints, planPeers, tunnelState } from './plan.ts';
import type { PeerStatus, TunnelPeer } from './plan.ts';

const keyOf = (number: number): string => Buffer.from(String(number).padStart(32)).toString('base64');

function peersOf(...others: { readonly publicKey?: string; readonly vtepAddress?: string }[]): readonly TunnelPeer[] {
  const [self = assert.fail(), ...peers] = [{}, ...others].map(({ publicKey, vtepAddress = '192.0.2.1' }, index) => {
    const encryption = { all: true, publicKey: publicKey ?? keyOf(index) };
    return decode('NodeAddress', encode('NodeAddress', { network: { number: index + 1, vtepAddress }, encryption }));
  });
  return (
    tunnelState({ self, peers, published: [], states: new Map(), underlayMtu: 1500, localVtep: '' }, [])?.peers ?? []
  );
}

test('one new key among 500 peers changes only that peer', () => {
  const others = Array.from({ length: 499 }, () => ({}));
  const observed = planPeers(peersOf(...others, {}), []).set;
  assert.deepEqual(planPeers(peersOf(...others, { publicKey: keyOf(999) }), observed), {
    remove: [keyOf(500)],
    set: [{ publicKey: keyOf(999), endpoint: '192.0.2.1:4790', allowedIps: ['247.84.1.245/32'] }],
  });
});

test('malformed and duplicate reports leave other peers intact', () => {
  const peers = peersOf(
    { vtepAddress: 'fd00:0::1' },
    { publicKey: `${keyOf(9)}\n[Peer]` },
    { vtepAddress: 'a-name' },
    { publicKey: keyOf(1) },
  );
  assert.deepEqual(planPeers(peers, []).set, [
    { publicKey: keyOf(1), endpoint: '[fd00::1]:4790', allowedIps: ['247.84.0.2/32', '247.84.0.5/32'] },
  ]);
});

test('a learned endpoint outlasts its key, until it goes silent or the node moves', () => {
  const learned = new LearnedEndpoints();
  const endpoint = '203.0.113.9:31000';
  const status: PeerStatus = {
    publicKey: keyOf(1),
    endpoint,
    allowedIps: ['247.84.0.2/32'],
    lastHandshakeAtMs: 1,
    receivedBytes: 0,
    sentBytes: 0,
  };
  assert.equal(learned.resolve(peersOf({}), [status], 2)[0]?.endpoint, endpoint);
  assert.equal(learned.resolve(peersOf({ publicKey: keyOf(7) }), [], 2)[0]?.endpoint, endpoint);
  assert.equal(learned.resolve(peersOf({}), [status], 600_000)[0]?.endpoint, '192.0.2.1:4790');
  assert.equal(learned.resolve(peersOf({ vtepAddress: '192.0.2.7' }), [status], 2)[0]?.endpoint, '192.0.2.7:4790');
});

test('the MTU follows the underlay and leaves room for IPv6 in containers', () => {
  assert.deepEqual(
    [9000, 1500, 1280].map((mtu) => wireguardMtu(mtu, '192.0.2.1')),
    [8920, 1420, 1330],
  );
  assert.equal(wireguardMtu(1500, 'fd00::1'), 1400);
});
