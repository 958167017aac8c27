import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../testing/fast-check.ts';
import { cidrAt, containsAddress, formatAddress, formatCidr, overlaps, parseAddress, parseCidr } from '../index.ts';

const cidr = (text: string): NonNullable<ReturnType<typeof parseCidr>> => {
  const parsed = parseCidr(text);
  assert.ok(parsed, text);
  return parsed;
};

describe('addresses', () => {
  it('read and write both families', () => {
    for (const text of ['10.0.0.0/24', '0.0.0.0/0', '255.255.255.255/32', 'fd00:1::/64', '::/0'])
      assert.equal(formatCidr(cidr(text)), text);
    assert.equal(parseAddress('fd00::7')?.value, 0xfd00n * 2n ** 112n + 7n);
  });

  it('refuse what is not a subnet', () => {
    for (const text of [
      '10.0.0.1/24',
      '10.0.0.0',
      '10.0.0/24',
      '10.0.0.0/33',
      'fd00::/129',
      'x/8',
      '',
      '/8',
      '1.2.3.4/',
      '10.0.0.0/-1',
    ])
      assert.equal(parseCidr(text), undefined, text);
    for (const text of ['10.0.0.0/24', 'fe80::1%eth0', '', '1.2.3']) assert.equal(parseAddress(text), undefined, text);
  });

  it('find overlaps in either order, never across families', () => {
    assert.ok(overlaps(cidr('10.0.0.0/8'), cidr('10.3.0.0/24')));
    assert.ok(overlaps(cidr('10.3.0.0/24'), cidr('10.0.0.0/8')));
    assert.ok(!overlaps(cidr('10.0.0.0/24'), cidr('10.0.1.0/24')));
    assert.ok(!overlaps(cidr('0.0.0.0/0'), cidr('::/0')));
  });

  it('survive a round trip', async () => {
    const family = fc.constantFrom(4 as const, 6 as const);
    const value = fc.bigInt({ min: 0n, max: 2n ** 128n - 1n });
    await fc.assert(
      fc.property(family, value, fc.nat(32), (kind, bits, prefix) => {
        const address = { family: kind, value: kind === 4 ? bits >> 96n : bits };
        assert.deepEqual(parseAddress(formatAddress(address)), address);
        assert.ok(containsAddress(cidrAt(address, prefix), address));
      }),
    );
  });
});
