import assert from 'node:assert/strict';
import { test } from 'node:test';
import { placeAddress } from './plan.ts';

const interfaces = {
  eth0: ['192.0.2.1/24', '2001:db8::1/64'],
  'eth1:vip': ['192.0.2.129/25'],
  eth2: ['198.51.100.0/31', '203.0.113.7/32'],
  docker0: ['172.17.0.1/16'],
};

for (const [address, options, expected] of [
  ['192.0.2.50', {}, /^eth0$/],
  ['2001:db8::50', {}, /^eth0$/],
  ['192.0.2.200', {}, /^eth1$/],
  ['198.51.100.1', {}, /^eth2$/],
  ['192.0.2.50', { interface: 'eth2' }, /^eth2$/],
  ['192.0.2.50', { hook: 'cloud' }, /^eth0$/],
  ['203.0.113.9', { hook: 'cloud' }, /^lo$/],
  ['203.0.113.9', {}, /neither --interface nor --hook/],
  ['203.0.113.7', { hook: 'cloud' }, /configured on its interface eth2/],
  ['172.17.0.9', { interface: 'eth0' }, /container subnet of docker0/],
  ['192.0.2.0', {}, /network or broadcast address of 192.0.2.0\/24/],
  ['192.0.2.255', {}, /network or broadcast address/],
] as const) {
  test(`${address} with ${JSON.stringify(options)} gives ${expected.source}`, () => {
    const placement = placeAddress(address, { interface: '', hook: '', leaseMs: 4000, ...options }, interfaces);
    assert.match('device' in placement ? placement.device : placement.obstacle, expected);
  });
}
