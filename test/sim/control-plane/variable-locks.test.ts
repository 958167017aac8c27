import assert from 'node:assert/strict';
import { test } from 'node:test';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { createControl, type ControlOptions } from '../../../manager/api/index.ts';
import type { RaftStatus } from '../../../manager/raft/index.ts';
import type { SubmitDeploymentRequest } from '../../../proto/gen/tallship/v1/SubmitDeploymentRequest.ts';
import { Checkout } from './checkout.ts';
import { attachCli, suggestion } from './cli-cluster.ts';

const deploy = 'stack deploy --no-resolve-image';
const raft = { status: () => ({}) as RaftStatus, linearizableRead: async () => undefined };
const app = { environment: { URL: 'db://${A}' }, env_file: 'app.env', secrets: ['key'] };
const secrets = { secrets: { key: { environment: 'KEY' } } };

for (const client of ['current', '0.3.0'])
  test(`the leader refuses a ${client} client's override of a variable that was locked after the plan`, async (t) => {
    const admin = await Checkout.start(t, app, secrets);
    for (const line of ['stack env set A=hush KEY=hush2', 'stack env set --for app.env F=hush3', deploy])
      await admin.run(line);
    const { cluster } = admin.cli;
    const { SubmitDeployment } = createControl({ store: cluster.store, raft } as unknown as ControlOptions);
    let last: SubmitDeploymentRequest | undefined;
    const cli = await attachCli(cluster, {}, undefined, {
      async SubmitDeployment(request, context) {
        await cluster.store.update((tx) => void tx.patch('STACK', 'shop', { lockedVariables: ['A', 'F', 'KEY'] }));
        if (client === '0.3.0') delete request.desired?.overrides;
        last = request;
        return SubmitDeployment(request, context);
      },
    });
    t.after(() => cli.stop());
    const shop = new Checkout(cli);
    await shop.compose(app, secrets);
    const before = shop.container;
    for (const [name, file] of [
      ['A', '.env'],
      ['KEY', '.env'],
      ['F', 'app.env'],
    ] as const) {
      await admin.run('stack env unlock A F KEY');
      await shop.write(file, `${name}=local`);
      const said = await shop.run(deploy, 1);
      assert.match(said, new RegExp(`tsctl: a locked variable cannot be overridden: ${name}\\n`));
      assert.doesNotMatch(said, /hush/);
      assert.deepEqual(shop.container, before);
      await shop.run(suggestion(said, 'stack env unlock'));
      await shop.write(file);
    }
    const refused = last ?? assert.fail();
    await shop.run(deploy);
    // A restore deploys its backup's values regardless of locks.
    assert.ok((await submitDeployment(cluster.store, raft, refused, 'backup restore')).number > 0);
  });
