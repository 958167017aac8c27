import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Wait } from '../../../proto/model/network/observation.ts';
import { describeWaits } from './wait-evidence.ts';

const names = new Map(['web', 'api', 'db', 'cache'].map((id) => [id, `shop_${id}`]));
const on = (serviceId: string, port: number, waitedMs = 900): Wait => ({
  address: '10.0.0.1',
  port,
  serviceId,
  waitedMs,
});
const chainOf = (waits: Record<string, Wait[]>): string =>
  describeWaits('web', names, (id) => waits[id] ?? []).join('\n');

test('each chain is followed to its end, the one with the most connections first', () => {
  assert.equal(
    chainOf({ web: [on('cache', 6379), on('api', 80), on('api', 80)], api: [on('db', 5432, 3200), on('db', 5432)] }),
    'shop_web waits for shop_api:80, which waits for shop_db:5432 (no reply on 2 connections, for up to 4s)\n' +
      'shop_web waits for shop_cache:6379 (no reply on 1 connection, for up to 1s)',
  );
});

test('a chain ends at an outside address, and does not go round', () => {
  const outside = { address: '2001:db8::1', port: 443, waitedMs: 900 };
  assert.match(
    chainOf({ web: [on('api', 80)], api: [on('web', 80), on('web', 80), outside] }),
    /for \[2001:db8::1\]:443 \(/,
  );
});

test('a service for which the site does not wait is left out', () => {
  assert.equal(chainOf({ api: [on('cache', 6379)] }), '');
});
