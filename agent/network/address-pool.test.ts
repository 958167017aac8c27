import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { formatCidr, parseAddress } from '../../proto/model/network/cidr.ts';
import { canonical, parseSubnet, subnetHas } from './ip.ts';
import { nextAddress, nextSubnet, uniqueLocalSubnet } from './address-pool.ts';

const subnet = (cidr: string) => {
  const parsed = parseSubnet(cidr);
  assert.ok(parsed);
  return parsed;
};

test('addresses are given out in turn, and a freed one comes back last', () => {
  const small = subnet('10.0.0.0/29');
  const taken = new Set(['10.0.0.1']);
  assert.equal(nextAddress(small, undefined, taken), '10.0.0.2');
  assert.equal(nextAddress(small, undefined, taken, '10.0.0.5'), '10.0.0.6');
  assert.equal(nextAddress(small, undefined, taken, '10.0.0.6'), '10.0.0.2');
  assert.equal(nextAddress(small, subnet('10.0.0.4/31'), taken, '10.0.0.5'), '10.0.0.4');
  const all = new Set([1, 2, 3, 4, 5, 6].map((last) => `10.0.0.${last}`));
  assert.equal(nextAddress(small, undefined, all, '10.0.0.3'), undefined);
  assert.equal(nextAddress(subnet('fd00::/64'), undefined, new Set()), 'fd00::1');
});

test('a new network gets the first private subnet that overlaps nothing', () => {
  assert.equal(nextSubnet([]), '172.17.0.0/16');
  assert.equal(nextSubnet(['172.17.5.0/24', '172.16.0.0/14'].map(subnet)), '172.20.0.0/16');
  assert.equal(nextSubnet([subnet('0.0.0.0/0')]), undefined);
  assert.match(uniqueLocalSubnet('0123456789abcdef'), /^fd01:2345:6789:abcd::\/64$/);
});

test('texts and numbers of addresses agree in both families', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.ipV4(), fc.ipV6()), (text) => {
      const family = text.includes(':') ? 'ipv6' : 'ipv4';
      assert.deepEqual(parseAddress(canonical(text)), parseAddress(text));
      const around = subnet(`${canonical(text)}/${family === 'ipv4' ? 20 : 64}`);
      assert.ok(subnetHas(around, text));
      assert.equal(formatCidr(subnet(formatCidr(around))), formatCidr(around));
    }),
    { seed: 1 },
  );
  for (const bad of ['10.0.0.0', '10.0.0.0/33', '10.0.0/8', 'x/8', '10.0.0.0/-1', 'fd00::/129'])
    assert.equal(parseSubnet(bad), undefined);
});
