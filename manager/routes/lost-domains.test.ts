import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noRequests } from '../../proto/model/health/request-health.ts';
import type { Service } from '../../proto/model/index.ts';
import type { ActiveRoute } from '../../proto/model/routes/routes.ts';
import { lostDomainWarnings, type PastRequests } from './lost-domains.ts';

const service = { id: 'w', spec: { name: 'shop_web' } } as Service;
const routes = (...paths: string[]): ActiveRoute[] =>
  paths.map((path) => ({ host: 'shop.test', path, service }) as ActiveRoute);
const visited: PastRequests = {
  isLoading: false,
  buckets: () => [{ atMs: 0, counts: { ...noRequests, requests: 1 }, latencies: [], releases: new Map() }],
};

test('a path is not named beside its whole domain', () => {
  assert.deepEqual(lostDomainWarnings(visited, routes('', '/admin'), []), [
    'visitors of shop.test lose their site, because no service will serve it; service shop_web has had 1 request in the last 6 hours',
  ]);
});

test('a path is not lost while a shorter one takes its requests', () => {
  assert.deepEqual(lostDomainWarnings(visited, routes('/api/v1'), routes('/api')), []);
  assert.equal(lostDomainWarnings(visited, routes('/api'), routes('/api/v1')).length, 1);
});

test('a new leader warns while it is still reading the history', () => {
  const [warning = ''] = lostDomainWarnings({ isLoading: true, buckets: () => [] }, routes(''), []);
  assert.match(warning, /^visitors of shop\.test lose their site.* still reading/);
});
