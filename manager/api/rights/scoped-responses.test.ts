import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import type { CallContext } from '../../../proto/rpc/index.ts';
import { createMemoryStore } from '../../store/index.ts';
import { ruleOf } from './rule.ts';
import { scopedWrites } from './scoped-writes.ts';

/** What the credential of the stack `shop` receives if a method answers with `response`. The admin's service `redis` exists too. */
async function receive(service: 'Backups' | 'Control', method: string, response: object): Promise<string> {
  const store = createMemoryStore();
  await store.update((tx) => {
    tx.create('CLUSTER', {});
    tx.create('SERVICE', { spec: { name: 'shop_web', labels: { [stackLabel]: 'shop' } } });
    tx.create('SERVICE', { spec: { name: 'redis' } });
  });
  const scope = { stacks: ['shop'], domains: [], grants: [] };
  const credential = {
    name: 'ci',
    role: 'deployer',
    scope,
    fingerprint: '',
    createdAtMs: 0,
    expiresAtMs: 0,
    createdBy: '',
  };
  const rule = ruleOf(scopedWrites, service, method) ?? assert.fail();
  const call = { next: async () => response, credential, store, context: {} as CallContext };
  return JSON.stringify(await rule({ changes: [] }, call));
}

test("a stack's backup lists only the stack's own users of a shared volume", async () => {
  const items = [{ services: ['redis', 'shop_web'], sources: [{ source: 'common' }] }];
  assert.match(await receive('Backups', 'RunStackBackup', { items }), /"services":\["shop_web"\]/);
});

test("a changed service is returned without the other stacks' names in its status", async () => {
  const objects = [{ service: { autoscale: { message: 'service redis already writes to it' } } }];
  assert.match(await receive('Control', 'Change', { objects }), /"service \(hidden\) already writes to it"/);
});
