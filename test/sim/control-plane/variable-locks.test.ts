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
  };
  const shop = await Checkout.start(t, {});
  const compose = (changed: object, file = 'app.env', own = 'own'): Promise<void> => {
    const main = { image: 'app', environment: { ...environment, ...changed }, env_file: file };
    return shop.compose({}, { services: { app: main, other: { image: 'app', environment: { PASS: own } } } });
  };
  await compose({});
  for (const line of ['set PASS=hush-1 MODE=live', 'set --for app.env F=hushed', 'lock PASS MODE F'])
    await shop.run(`stack env ${line}`);
  await shop.run(deploy);
  const before = shop.container;
  const refuses = async (line: string, key: string, name: string): Promise<string> => {
    const said = await shop.run(line, 1);
    assert.match(said, new RegExp(`overridden: ${name}\\n${key} of service shop_app would lose`));
    assert.doesNotMatch(said, /hush/);
    return said;
  };
  for (const [key, value] of Object.entries({ PASS: 'dev', PGPASSWORD: undefined, URL: 'dev' })) {
    await compose({ [key]: value });
    for (const line of [`${deploy} --dry-run`, deploy]) await refuses(line, key, 'PASS');
  }
  await shop.write('dev.env', 'F=dev');
  await compose({}, 'dev.env');
  await refuses(deploy, 'F', 'F');
  await refuses('service update -d --env-add PGPASSWORD=dev shop_app', 'PGPASSWORD', 'PASS');
  for (const flag of ['--env-add PASS=dev', '--env-rm PASS'])
    await refuses(`service update -d ${flag} shop_app`, 'PASS', 'PASS');
  assert.deepEqual(shop.container, before);

  // A new stored value and another service's own value are not overrides.
  await shop.run('stack env set PASS=hush-2');
  await compose({}, 'app.env', 'changed');
  await shop.run(deploy);
  assert.ok(shop.container.env.includes('URL=db://u:hush-2@db'));
  await shop.run('service update -d --env-add PASS=third shop_other');
  const update = 'service update -d --env-add MODE=dev shop_app';
  await shop.run(suggestion(await refuses(update, 'MODE', 'MODE'), 'stack env unlock'));
  await shop.run(update);
  assert.ok(shop.container.env.includes('MODE=dev'));
});

test('a service keeps a locked value that it has under another name or through a secret', async (t) => {
  const shop = await Checkout.start(t, {});
  const readOnly = new Checkout(await attachCli(shop.cli.cluster, {}, undefined, {}, { role: 'read-only' }));
  t.after(() => readOnly.cli.stop());
  const compose = async (changed: object, tok: object = { environment: 'TOKEN' }): Promise<void> => {
    const environment = { F_LEVEL: '${LEVEL:-warn}', F_TOKEN: 'secret://tok', ...changed };
    for (const one of [shop, readOnly]) await one.compose({ environment, secrets: ['tok'] }, { secrets: { tok } });
  };
  await compose({});
  for (const line of ['stack env set LEVEL=info TOKEN=hush-1', deploy, 'stack env lock LEVEL TOKEN'])
    await shop.run(line);
  const before = shop.container;
  const refuses = async (line: string, key: string, checkout = shop): Promise<string> => {
    const said = await checkout.run(line, 1);
    assert.match(said, new RegExp(`^${key} of service shop_app would lose`, 'm'));
    assert.doesNotMatch(said, /hush/);
    return said;
  };
  for (const key of ['F_LEVEL', 'F_TOKEN']) await refuses(`service update -d --env-add ${key}=debug shop_app`, key);
  await compose({ F_LEVEL: 'debug' });
  await refuses(`${deploy} --dry-run`, 'F_LEVEL', readOnly);
  // The answer to a read-only credential is the same for a right and a wrong guess of a hidden value.
  const answers = new Set<string>();
  for (const guess of ['hush-1', 'dev']) {
    await compose({ F_TOKEN: guess });
    answers.add(await refuses(`${deploy} --dry-run`, 'F_TOKEN', readOnly));
  }
  assert.equal(answers.size, 1);
  assert.match([...answers].join(''), /this credential cannot read TOKEN, so any local value counts as another one/);
  for (const line of [`${deploy} --dry-run`, deploy]) await refuses(line, 'F_TOKEN');
  await shop.write('dev.txt', 'dev');
  await compose({}, { file: './dev.txt' });
  await refuses(`${deploy} --dry-run`, '/run/secrets/tok');
  assert.deepEqual(shop.container, before);

  await compose({});
  for (const line of ['stack env set TOKEN=hush-2', deploy]) await shop.run(line);
  assert.notDeepEqual(shop.container.secrets, before.secrets);
  await compose({ F_TOKEN: 'dev' });
  await shop.run(suggestion(await refuses(deploy, 'F_TOKEN'), 'stack env unlock'));
  await shop.run(deploy);
  assert.ok(shop.container.env.includes('F_TOKEN=dev'));
});

test('a lock on a common value protects the variables that it has fed, and no others', async (t) => {
  const fed = ['DIRECT=${DEBUG}', 'INSIDE=debug:${DEBUG:-false}', 'CHAINED=${ALIAS}'];
  const app = (direct: readonly string[]): object => ({
    environment: [...direct, ...fed.slice(1), 'LITERAL=true', 'OTHER=${CACHE}'],
    env_file: 'app.env',
  });
  const shop = await Checkout.start(t, app(fed.slice(0, 1)));
  await shop.write('.env', 'DEBUG=true\nALIAS=${DEBUG}\nCACHE=true');
  await shop.write('app.env', 'FILED=${DEBUG}\nOWN=true');
  for (const line of ['stack env set DEBUG=true', deploy, 'stack env lock DEBUG']) await shop.run(line);
  // A deploy that writes the same value as a literal does not end the protection.
  await shop.compose(app(['DIRECT=true']));
  await shop.run(deploy);
  for (const key of ['DIRECT', 'INSIDE', 'CHAINED', 'FILED'])
    assert.match(await shop.run(`service update -d --env-add ${key}=false shop_app`, 1), /would lose .* of DEBUG/);
  for (const key of ['LITERAL', 'OTHER', 'OWN']) await shop.run(`service update -d --env-add ${key}=false shop_app`);
});

test('a read-only dry run refuses a local value that it cannot compare with a locked one', async (t) => {
  const shop = await Checkout.start(t, { environment: { LEVEL: '${LEVEL:-warn}' } });
  for (const line of [deploy, 'stack env set LEVEL=info', 'stack env lock LEVEL']) await shop.run(line);
  const readOnly = new Checkout(await attachCli(shop.cli.cluster, {}, undefined, {}, { role: 'read-only' }));
  t.after(() => readOnly.cli.stop());
  await readOnly.compose({ environment: { LEVEL: '${LEVEL:-warn}' } });
  await readOnly.run(`${deploy} --dry-run`);
  for (const guess of ['info', 'debug']) {
    await readOnly.write('.env', `LEVEL=${guess}`);
    assert.match(await readOnly.run(`${deploy} --dry-run`, 1), /overridden: LEVEL\n.*this credential cannot read/);
  }
});

test("a read-only dry run does not reveal that a variable's text is also a locked secret", async (t) => {
  const app = (user: string): object => ({ environment: { USER: user }, secrets: ['key'] });
  const shop = await Checkout.start(t, app('postgres'), secrets);
  for (const line of ['stack env set KEY=postgres', deploy, 'stack env lock KEY']) await shop.run(line);
  const readOnly = new Checkout(await attachCli(shop.cli.cluster, {}, undefined, {}, { role: 'read-only' }));
  t.after(() => readOnly.cli.stop());
  for (const one of [readOnly, shop]) {
    await one.compose(app('app'), secrets);
    await one.run(`${deploy} --dry-run`);
  }
});
