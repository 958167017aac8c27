import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hadRouteDown, routeFaultKindOf, wasCancelled } from './error-kinds.ts';

test('a field decides, whatever the text says', () => {
  assert.equal(wasCancelled({ isCancelled: true, error: 'stopped by a user' }), true);
  assert.equal(hadRouteDown({ hasRouteDown: true, error: 'no response' }), true);
  assert.equal(routeFaultKindOf('ROUTE_FAULT_OTHER', 'see tallship.domain'), 'ROUTE_FAULT_OTHER');
});

test('without a field, the wording of the releases is recognized', () => {
  const errors = ['it was cancelled', 'the move was cancelled', 'rsync was cancelled', ''];
  assert.deepEqual(
    errors.map((error) => wasCancelled({ error })),
    [true, true, false, false],
  );
  assert.equal(hadRouteDown({ error: 'a domain was down or unchecked after the deploy' }), true);
  assert.equal(hadRouteDown({ error: 'web failed repeatedly after the deploy' }), false);
  const wrongPort = 'nothing listens on port 80; it listens on 3000, so check tallship.domain.port';
  assert.equal(routeFaultKindOf(undefined, wrongPort), 'ROUTE_FAULT_LABELS');
  assert.equal(
    routeFaultKindOf(undefined, 'the proxy cannot connect to port 80: connection refused'),
    'ROUTE_FAULT_REFUSED',
  );
  const timeout = 'the proxy cannot connect to port 80: connection timed out';
  assert.equal(routeFaultKindOf('ROUTE_FAULT_OTHER', timeout), 'ROUTE_FAULT_TIMEOUT');
  assert.equal(routeFaultKindOf(undefined, 'the task responds with HTTP 502'), 'ROUTE_FAULT_OTHER');
});
