import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createControl } from '../../../manager/api/index.ts';
import { conceal } from '../../../manager/api/rights/conceal.ts';
import { asHolder } from '../../../manager/testing/guarded.ts';
import { noLogs } from '../../../manager/testing/no-logs.ts';
import type { CallContext } from '../../../proto/rpc/index.ts';
import { app, start } from './checkpoint-cluster.ts';
import { attachCli } from './cli-cluster.ts';
import { raft } from './stack.ts';

const scope = { stacks: ['shop'], domains: [], grants: [] };
const ci = { name: 'ci', role: 'deployer', scope };
const unused = (): never => assert.fail('the simulated cluster has no tunnels or metrics');

test("plans, deployments and revisions name no other stack that uses a stack's volume", async (t) => {
  const shop = await start(t, app('app:1'));
  const { store } = shop.sim;
  const volumes = { data: { name: 'shop_data', external: true } };
  const file = {
    name: 'blog',
    services: { reader: { image: 'reader@sha256:' + 'a'.repeat(64), volumes: ['data:/data:ro'] } },
    volumes,
  };
  await shop.run('stack deploy --no-resolve-image', { file });
  await shop.deploy(app('app:2'));
  assert.match(await shop.run('stack history -o json'), /service blog_reader also uses volume shop_data/);

  const cli = await attachCli(shop.sim, {}, undefined, {}, ci);
  const run = async (line: string, expected: RegExp): Promise<void> => {
    const { out, err } = await cli.tsctl(line);
    assert.match(out + err, expected, line);
    assert.doesNotMatch(out + err, /blog/, line);
  };
  const Control = createControl({
    store,
    raft: { ...raft, linearizableRead: async () => undefined },
    openTunnel: unused,
    readLogs: noLogs,
    readMetrics: unused,
  });
  const { Control: control } = await asHolder({ Control }, store, ci);
  const context = { signal: t.signal } as CallContext;
  const readAll = async (): Promise<string> => {
    const answers: unknown[] = [
      await control.ListStackRevisions({ stack: 'shop' }, context),
      await control.PlanRemoval({ stack: 'shop', externalVolumes: [] }, context),
    ];
    for await (const status of control.WatchDeployment({ stack: 'shop', number: 0 }, context)) answers.push(status);
    return JSON.stringify(answers);
  };
  try {
    await run('stack history shop -o json', /service \(hidden\) also uses volume shop_data/);
    await run('stack rollback --with-data shop', /service \(hidden\) also uses volume shop_data/);
  } finally {
    await cli.stop();
  }
  assert.deepEqual(shop.images().slice(0, 1), ['app:1']);
  assert.doesNotMatch(await readAll(), /blog/);

  // The rollback's warning and the volume's record outlive the other stack.
  await shop.run('stack rm blog');
  assert.match(JSON.stringify(store.view().lookup('DEPLOYMENT', 'stack', 'shop')), /blog_reader/);
  assert.doesNotMatch(await readAll(), /blog/);
  for (const [text, shown] of [
    ['`tsctl stack stop -p blog shop_app`', '`tsctl stack stop -p (hidden) shop_app`'],
    ['`tsctl service rm blog_reader`', '`tsctl service rm (hidden)`'],
    ['it belongs to stack blog', 'it belongs to stack (hidden)'],
    ['job wiki_sync overlaps network wiki_default', 'job (hidden) overlaps network (hidden)'],
    ['service shop_gone has a stop_grace_period', 'service shop_gone has a stop_grace_period'],
  ] as const)
    assert.equal(conceal(store.view(), scope, text), shown);
});
