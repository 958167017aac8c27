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

test('a deployed service keeps a locked value, wherever another value comes from', async (t) => {
  const environment = {
    PASS: '${PASS}',
    PGPASSWORD: '${PASS}',
    URL: 'db://u:${PASS}@db',
    MODE: '${MODE}',
    TIER: 'live',
  };
  const shop = await Checkout.start(t, {});
  const compose = (changed: object, file = 'app.env', own = 'own'): Promise<void> => {
    const main = { image: 'app', environment: { ...environment, ...changed }, env_file: file };
    return shop.compose({}, { services: { app: main, other: { image: 'app', environment: { PASS: own } } } });
  };
  await compose({});
  for (const line of ['set PASS=hush-1 MODE=live', 'set --for app.env F=hush', 'lock PASS MODE F'])
    await shop.run(`stack env ${line}`);
  await shop.run(deploy);
  const before = shop.container;
  const refuses = async (line: string, key: string, name: string): Promise<string> => {
    const said = await shop.run(line, 1);
    assert.match(said, new RegExp(`overridden: ${name}\\n${key} of service shop_app would lose`));
    assert.doesNotMatch(said, /hush/);
    return said;
  };
  for (const key of ['PASS', 'PGPASSWORD', 'URL']) {
    await compose({ [key]: 'dev' });
    for (const line of [`${deploy} --dry-run`, deploy]) await refuses(line, key, 'PASS');
  }
  await shop.write('dev.env', 'F=dev');
  await compose({}, 'dev.env');
  await refuses(deploy, 'F', 'F');
  for (const flag of ['--env-add PASS=dev', '--env-rm PASS'])
    await refuses(`service update -d ${flag} shop_app`, 'PASS', 'PASS');
  assert.deepEqual(shop.container, before);

  // A new stored value, a removal, an equal word and another service's own value are not overrides.
  await shop.run('stack env set PASS=hush-2');
  await compose({ TIER: 'test', PGPASSWORD: undefined }, 'app.env', 'changed');
  await shop.run(deploy);
  assert.ok(shop.container.env.includes('URL=db://u:hush-2@db'));
  await shop.run('service update -d --env-add PASS=third shop_other');
  const update = 'service update -d --env-add MODE=dev shop_app';
  await shop.run(suggestion(await refuses(update, 'MODE', 'MODE'), 'stack env unlock'));
  await shop.run(update);
  assert.ok(shop.container.env.includes('MODE=dev'));
});
