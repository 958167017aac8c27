import assert from 'node:assert/strict';
import { test } from 'node:test';
import { statusOf } from '../../../cli/commands/stack/status/service-status.ts';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { startDomainCluster } from './domain-cluster.ts';

test('`stack status` shows the URL that the deploy prints, with https only for a certificate', async (t) => {
  const { run, deploy, service } = await startDomainCluster(t);
  const web = { image: 'web', labels: { 'tallship.domain': 'reg.test', 'tallship.domain.port': '8000' } };
  assert.match(await deploy('reg', { web }), /^http:\/\/reg.test -> reg_web/m);
  assert.match(await run('stack status reg'), / http:\/\/reg.test$/m);
  assert.match(await run('stack status -o json reg'), /"https:\/\/reg.test"/);
  const stored = service('reg_web');
  const route = { serviceId: stored.id, host: 'reg.test', path: '', certificate: { expiresAtMs: 1 } } as RouteStatus;
  const list = { problems: [], risks: [], pending: [], acknowledged: [] };
  const view = { list, stack: 'reg', flag: '', nodes: new Map(), nowMs: 0, routes: [route] };
  assert.deepEqual(statusOf(stored, [], view).row.addresses, ['https://reg.test']);
});
