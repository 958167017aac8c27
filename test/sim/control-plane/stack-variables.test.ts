import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { createControl, type ControlOptions } from '../../../manager/api/index.ts';
import { asHolder } from '../../../manager/testing/guarded.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { decode, encode, type CallContext } from '../../../proto/rpc/index.ts';
import { Checkout } from './checkout.ts';
import { attachCli } from './cli-cluster.ts';

const deploy = 'stack deploy --no-resolve-image';
const password = 'n0t-for-logs';

describe("a stack's variables", { concurrency: true }, () => {
  it('are used where the shell and .env have none, and outlive the stack', async (t) => {
    const environment = { A: '${A:?}', B: '${B:-default}', C: null, URL: '${URL}' };
    const shop = await Checkout.start(
      t,
      { environment, secrets: ['key'] },
      { secrets: { key: { environment: 'KEY' } } },
    );
    await shop.write('prod.env', `A=a\nB=stored\nC='$c'\nKEY=${password}\n`);
    assert.match(
      await shop.run('stack env import prod.env'),
      /^stored A, B, C, KEY for the first deploy of stack shop/,
    );
    await shop.write('.env', 'B=local\nURL=db://${A}@db');
    await shop.run(deploy);
    const expected = ['A=a', 'B=local', 'C=$c', 'URL=db://a@db'];
    assert.deepEqual(shop.container.env, expected);
    const [secret] = shop.cli.cluster.store.view().list('SECRET');
    assert.equal(Buffer.from(secret?.spec.data ?? []).toString(), password);
    await shop.run('stack rm --volumes');
    await shop.run(deploy);
    assert.deepEqual(shop.container.env, expected);
  });

  it('do not bring back a password that was rotated before the stack was removed', async (t) => {
    const shop = await Checkout.start(t, { secrets: ['key'] }, { secrets: { key: { environment: 'KEY' } } });
    const view = () => shop.cli.cluster.store.view();
    const value = (): string =>
      Buffer.from(view().get('SECRET', shop.container.secrets[0]?.source ?? '')?.spec.data ?? []).toString();
    await shop.write('new.txt', 'new');
    for (const line of ['stack env set KEY=old', deploy, 'secret rotate shop_key new.txt', 'stack rm', deploy])
      await shop.run(line);
    assert.equal(value(), 'new');
    await shop.run('stack rm');
    await shop.run('stack rm', 3);
    await shop.run('stack rm --volumes');
    assert.deepEqual(view().list('SECRET'), []);
  });

  it('are listed without values unless asked, and bad input changes none', async (t) => {
    const shop = await Checkout.start(t, {});
    await shop.run(`stack env set A=${password}= B=`);
    assert.equal((await shop.cli.tsctl('stack env set C', ['typed'])).code, 0);
    assert.doesNotMatch((await shop.run('stack env ls')) + (await shop.run('stack env ls -o json')), /logs|typed/);
    assert.doesNotMatch(await shop.run(`stack env set A ${password}`, 2), /logs/);
    assert.match(await shop.run('stack env unset A D', 3), /has no variable D/);
    await shop.write('.env', 'A=pa$word');
    assert.match(await shop.run('stack env import', 2), /\.env:1:.* in single quotes/);
    assert.match(await shop.run('stack env set COMPOSE_FILE=prod.yaml', 2), /COMPOSE_FILE cannot be stored/);
    await shop.write('.env', 'B=local');
    assert.match(await shop.run('stack env set B=b'), /the shell or .env sets B here, which wins/);
    await shop.run('stack env unset B');
    assert.deepEqual(JSON.parse(await shop.run('stack env ls --show-values -o json')), [
      { name: 'A', value: `${password}=` },
      { name: 'C', value: '["typed"]' },
    ]);
    await shop.run('stack env unset A C');
    assert.deepEqual(shop.cli.cluster.store.view().list('STACK'), []);
  });

  const uses = {
    environment: { PLAIN: '${A}', URL: 'db://app:${B:-}@db', C: null, FLAG: '${D:+--debug}' },
    command: ['serve', '--password=$E'],
  };
  const values = 'A=a\nB=b\nC=c\nD=d\nE=e\n';

  it('keep their deployed values in a checkout without .env, also after a removal or a rollback', async (t) => {
    const shop = await Checkout.start(t, uses);
    await shop.write('.env', values);
    await shop.run(deploy);
    const first = shop.container;
    await shop.write('.env', values.replace('A=a', 'A=wrong'));
    await shop.run(deploy);
    await shop.run('stack rollback');
    await shop.write('.env');
    assert.match(
      await shop.run(deploy),
      /A is not set, so it keeps its value from the last deploy[^]*shop_app: unchanged|shop_app: unchanged[^]*A is not set, so it keeps/,
    );
    await shop.run('stack rm');
    await shop.run(deploy);
    assert.deepEqual(shop.container, first);
    await shop.write('.env', 'A=');
    await shop.run(deploy);
    assert.ok(shop.container.env.includes('PLAIN='));
  });

  it('give way to a default only in a checkout that has an env file, and with a warning', async (t) => {
    const shop = await Checkout.start(t, { image: 'app:${TAG:-latest}' });
    await shop.write('.env', 'TAG=2');
    await shop.run(deploy);
    await shop.write('.env');
    for (const _ of ['first clone', 'second clone']) await shop.run(deploy);
    assert.equal(shop.container.image, 'app:2');
    await shop.write('.env', '');
    assert.match(await shop.run(deploy), /warning: the variable TAG was set in the last deploy; using its default/);
    assert.equal(shop.container.image, 'app:latest');
  });

  it('are not dropped with an optional env file that the checkout lacks', async (t) => {
    const shop = await Checkout.start(t, { env_file: [{ path: 'app.env', required: false }] });
    await shop.run(deploy);
    await shop.write('app.env', 'A=a');
    await shop.run(deploy);
    await shop.write('app.env');
    assert.match(await shop.run(deploy, 2), /the env file app\.env is missing, but the last deploy read it/);
    assert.deepEqual(shop.container.env, ['A=a']);
    await shop.write('app.env', '');
    await shop.run(deploy);
    assert.deepEqual(shop.container.env, []);
  });

  it('are not blanked in a stack that an earlier release deployed', async (t) => {
    const shop = await Checkout.start(t, uses, {}, 3);
    await shop.write('.env', values);
    await shop.run(deploy);
    assert.match(await shop.run('stack env set A=a', 1), /too old/);
    await shop.cli.cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    for (const [name, place] of Object.entries({
      A: 'environment.PLAIN',
      B: 'environment.URL',
      C: 'environment.C',
      E: 'command',
    })) {
      await shop.write('.env', values.replace(new RegExp(`${name}=.`), ''));
      assert.match(await shop.run(deploy, 2), new RegExp(`not set: ${name}; that would blank ${place} of shop_app\n`));
    }
    await shop.write('.env', values);
    await shop.compose({ ...uses, command: ['serve'], working_dir: '/${NEVER_SET}srv' });
    await shop.run(deploy);
  });

  it('are not blanked after a deploy that left their service out', async (t) => {
    const shop = await Checkout.start(t, {}, {}, 3);
    const services = { app: { image: 'app', environment: { A: '${A}' } }, web: { image: 'web' } };
    await shop.compose({}, { services });
    await shop.write('.env', values);
    await shop.run(deploy);
    await shop.cli.cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    await shop.write('.env');
    await shop.run(`${deploy} --service web`);
    assert.match(await shop.run(deploy, 2), /would blank environment\.A of shop_app/);
    await shop.write('.env', values);
    await shop.run(deploy);
    await shop.write('.env');
    await shop.compose({}, { services: { web: services.web } });
    await shop.run(deploy);
    await shop.compose({}, { services });
    await shop.run(deploy);
    assert.deepEqual(shop.container.env, ['A=a']);
  });

  it('let a read-only credential plan a deploy, but not read what the specs do not show', async (t) => {
    const app = {
      environment: { TITLE: '${TITLE}' },
      mem_limit: '${MEMORY}',
      cpus: '${CPUS}',
      ports: ['${PORT}:80'],
      secrets: ['key'],
    };
    const files = { secrets: { key: { environment: 'KEY' } } };
    const shop = await Checkout.start(t, app, files);
    await shop.run(`stack env set TITLE=Shop MEMORY=512m CPUS=0.5 PORT=8080 KEY=${password} SPARE=${password}2`);
    await shop.run(deploy);
    const { cluster } = shop.cli;
    const raft = { linearizableRead: async () => undefined };
    const Control = createControl({ store: cluster.store, raft } as unknown as ControlOptions);
    const { GetStackVariables } = (await asHolder({ Control }, cluster.store, { role: 'read-only' })).Control;
    const answer = await GetStackVariables({ stack: 'shop', redacted: false }, { peer: 'local' } as CallContext);
    assert.doesNotMatch(JSON.stringify(decode('StackVariables', encode('StackVariables', answer))), /logs/);
    const reader = new Checkout(await attachCli(cluster, {}, undefined, {}, { role: 'read-only' }));
    t.after(() => reader.cli.stop());
    await reader.compose(app, files);
    const diff = 'stack diff --no-resolve-image --exit-code';
    await reader.run(diff);
    assert.match(await reader.run('stack env ls --show-values', 1), /permission denied/);
    await shop.run(`stack env set PORT=8081 TITLE=${password}3`);
    const plan = await reader.cli.tsctl(diff);
    assert.match(plan.out, /shop_app: update/);
    assert.doesNotMatch(plan.out + plan.err, /logs/);
  });
});
