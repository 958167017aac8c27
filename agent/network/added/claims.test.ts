import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Claims, addedAddressesMax } from './claims.ts';

const address = '10.1.0.200';

test('the newest claim wins, unless it is withdrawn or its host goes silent', () => {
  const claims = new Claims();
  const hear = (endpointId: string, atMs: number, isHeld = true): string | undefined => {
    claims.hear({ address, endpointId, isHeld }, atMs);
    return claims.holderOf(address);
  };
  assert.deepEqual([hear('a', 0), hear('b', 500), hear('a', 1000), hear('a', 3000)], ['a', 'b', 'b', 'b']);
  assert.deepEqual([hear('a', 5000), hear('b', 5500)], ['a', 'b']);
  assert.deepEqual([hear('b', 60_000, false), hear('a', 60_000, false)], ['a', undefined]);
  assert.deepEqual(claims.addresses(), []);
});

test("one endpoint's claims are limited", () => {
  const claims = new Claims();
  for (let at = 0; at < 100; at++) claims.hear({ address: `10.1.0.${at}`, endpointId: 'a', isHeld: true }, 0);
  claims.hear({ address, endpointId: 'b', isHeld: true }, 0);
  assert.equal(claims.addresses().length, addedAddressesMax + 1);
});
