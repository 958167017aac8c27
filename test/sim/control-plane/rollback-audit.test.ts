import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AuditRecord } from '../../../manager/api/audit/audit-log.ts';
import { startEvents } from '../../../manager/api/index.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import { createLog } from '../../../proto/base/index.ts';
import { Checkout } from './checkout.ts';

const deploy = 'stack deploy --no-resolve-image';

test('an automatic rollback is audited under the name of the user whose change failed', async (t) => {
  const shop = await Checkout.start(t, {});
  const { cluster } = shop.cli;
  const { store, clock } = cluster;
  cluster.fate = ({ spec }) => (spec.container.image === 'bad' ? 'FAILED' : 'RUNNING');
  const records: AuditRecord[] = [];
  const events = startEvents({
    store,
    clock,
    raft: { status: () => ({ members: [] }) as unknown as RaftStatus },
    log: createLog({ component: 'test', level: 'silent' }),
    audit: { record: (describe) => void records.push(...describe()) },
    publish: () => undefined,
  });
  t.after(() => events.stop());
  await shop.run(deploy);
  await shop.compose({ image: 'next' });
  for (const line of [deploy, 'stack rollback', 'service update --env-add A=1 shop_app', 'service rollback shop_app'])
    await shop.run(line);
  assert.equal(records.length, 0, 'the interceptor records a requested rollback');

  await shop.compose({ image: 'bad' });
  await shop.run(`${deploy} --rollback-on-failure`, 6);
  await shop.run('service update --no-resolve-image --update-failure-action rollback --image bad shop_app', 1);
  const actor = store.view().list('DEPLOYMENT')[0]?.status.actor;
  assert.ok(actor);
  const common = { actor, stack: 'shop', outcome: 'ok', reason: '' };
  assert.deepEqual(records, [
    { ...common, action: 'rollback stack automatically', object: 'revision 3' },
    { ...common, action: 'rollback service automatically', object: 'shop_app' },
  ]);
});
