import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createCredential, listCredentials } from '../../../manager/ca/index.ts';
import { assignmentSetOf } from '../../../manager/dispatcher/assignment-set.ts';
import { attachCli, startCliCluster, type CliCluster } from './cli-cluster.ts';
import { stateDirectory } from './disk.ts';

const create = 'credential create --endpoint vm1';

async function start(t: TestContext, formatVersion: number): Promise<CliCluster> {
  const cli = await startCliCluster(formatVersion);
  t.after(() => cli.stop());
  return cli;
}

test('`credential create` stores the scope, and `credential ls` shows it after the other columns', async (t) => {
  const { tsctl } = await start(t, 4);
  const scope = '--stack shop* --stack blog --domain *.Example.org --grant network:proxy --grant port:8080';
  assert.match((await tsctl(`${create} --role deployer ${scope} ci`)).out, /^TSCRED-1-\S+\n$/);
  await tsctl(`${create} --role read-only --stack shop viewer`);
  await tsctl(`${create} --role admin alice`);
  assert.match(
    (await tsctl('credential ls')).out,
    /^NAME +ROLE +STATUS +EXPIRES +CREATED BY +STACKS +DOMAINS +GRANTS\n/,
  );
  const { out } = await tsctl("credential ls --format '{{.Name}}|{{.Role}}|{{.Stacks}}|{{.Domains}}|{{.Grants}}'");
  assert.deepEqual(out.trim().split('\n').toSorted(), [
    'alice|admin|||',
    'ci|deployer|shop*,blog|*.example.org|network:proxy,port:8080',
    'viewer|read-only|shop||',
  ]);
});

test("agents distrust the project files of a deployer's stacks only, even after its revocation", async (t) => {
  const { tsctl, cluster } = await start(t, 4);
  await tsctl(`${create} --role deployer --stack shop* ci`);
  await tsctl(`${create} --role deployer --stack wiki editor`);
  await tsctl(`${create} --role read-only --stack blog viewer`);
  assert.equal((await tsctl('credential revoke ci')).code, 0);
  await cluster.store.update((tx) => {
    for (const id of ['blog', 'shop-pr', 'wiki']) {
      const spec = { container: { mounts: [{ project: { key: `${id}/data` } }] } };
      tx.create('TASK', { id, nodeId: 'elsewhere', spec, status: { state: 'ASSIGNED' } });
    }
  });
  const { tasks } = assignmentSetOf(cluster.store.view(), 'elsewhere', () => false);
  const flags = Object.fromEntries([...tasks].map(([id, task]) => [id, task.hasUntrustedFiles]));
  assert.deepEqual(flags, { blog: undefined, 'shop-pr': true, wiki: true });
});

test("every agent learns of a deployer's stacks, without having a task of them", async (t) => {
  const { tsctl, cluster } = await start(t, 4);
  await tsctl(`${create} --role deployer --stack shop* ci`);
  await cluster.clock.advance(1000);
  const distrusted: string[] = [];
  for (const agent of cluster.agents)
    agent.inAgent(({ volumes }) => {
      const isUntrusted = (stack: string): boolean =>
        volumes.data.isUntrusted(`${stateDirectory}/projects/${stack}/data`);
      distrusted.push(...['blog', 'shop-pr'].filter(isUntrusted));
      // Simulated nodes report this directory, which is not the one in their state directory.
      assert.equal(volumes.data.projectRootOf('/projects/shop-pr/data'), '/projects/shop-pr');
    });
  assert.deepEqual(distrusted, ['shop-pr', 'shop-pr']);
});

test('a scope needs stacks, and a role that can be limited', async (t) => {
  const { tsctl, cluster } = await start(t, 4);
  for (const [flags, message] of [
    ['--role deployer', /name the stacks of this deployer credential with --stack/],
    ['--role read-only --domain example.org', /with --stack/],
    ['--role read-only --grant network:proxy', /with --stack/],
    ['--role admin --stack shop', /an admin cannot be limited/],
  ] as const) {
    const { code, out, err } = await tsctl(`${create} ${flags} ci`);
    assert.deepEqual([code, out], [2, ''], flags);
    assert.match(err, message);
  }
  assert.deepEqual(listCredentials(cluster.store.view()), []);
});

for (const [formatVersion, calls] of [
  [3, 0],
  [4, 1],
] as const) {
  test(`a manager that drops the scope leaves no credential in a cluster of version ${formatVersion}`, async (t) => {
    const { cluster } = await start(t, formatVersion);
    let called = 0;
    const older = await attachCli(cluster, {}, undefined, {
      CreateCredential: (request) => {
        called += 1;
        delete request.scope;
        return createCredential(cluster.store, request, 'root');
      },
    });
    const { code, out, err } = await older.tsctl(`${create} --role read-only --stack shop viewer`);
    await older.stop();
    assert.deepEqual([code, out, called], [1, '', calls]);
    assert.match(err, /too old to limit a credential to stacks/);
    assert.deepEqual(listCredentials(cluster.store.view()), []);
  });
}

test('`credential update` takes effect on a connection that is already open', async (t) => {
  const { tsctl, cluster } = await start(t, 5);
  const holder = await attachCli(
    cluster,
    {},
    undefined,
    {},
    { name: 'ci', role: 'deployer', scope: { stacks: ['shop'] } },
  );
  const file = { services: { web: { image: 'web', ports: ['8080:80'] } } };
  const plan = async (stack: string): Promise<string> =>
    (await holder.tsctl(`stack diff --no-resolve-image -c - ${stack}`, file)).err;
  const update = async (flags: string): Promise<void> => {
    const { code, out, err } = await tsctl(`credential update ${flags} ci`);
    assert.deepEqual([code, out], [0, 'ci\n'], err);
  };
  try {
    const [advice = assert.fail()] = /--grant \S+/.exec(await plan('shop')) ?? [];
    await update(advice);
    assert.doesNotMatch(await plan('shop'), /permission denied/);
    await update('--stack-add blog --stack-rm shop --domain-add *.Example.org');
    assert.doesNotMatch(await plan('blog'), /permission denied/);
    assert.match(await plan('shop'), /do not include shop/);
    await update('--grant-rm port:8080');
    assert.match(await plan('blog'), /tsctl credential update ci --grant port:8080$/m);
    assert.match((await holder.tsctl('credential update --grant-add port:8080 ci')).err, /needs an admin credential/);
  } finally {
    await holder.stop();
  }
  const view = cluster.store.view();
  const [{ scope, fingerprint } = assert.fail()] = listCredentials(view);
  assert.deepEqual([scope, fingerprint], [{ stacks: ['blog'], domains: ['*.example.org'], grants: [] }, 'ci']);
  assert.deepEqual(view.cluster()?.delegated?.stacks, ['shop', 'blog']);
});

test('`credential update` refuses a mistake, and changes nothing then', async (t) => {
  const { tsctl, cluster } = await start(t, 5);
  await tsctl(`${create} --role deployer --stack shop --grant port:80 ci`);
  await tsctl(`${create} --role read-only viewer`);
  const before = listCredentials(cluster.store.view());
  const assertRefused = async (line: string, message: RegExp): Promise<void> => {
    const { code, err } = await tsctl(`credential update ${line}`);
    assert.notEqual(code, 0, line);
    assert.match(err, message);
    assert.deepEqual(listCredentials(cluster.store.view()), before);
  };
  await assertRefused('ci', /nothing to change/);
  await assertRefused('--grant-add port:81 --grant-rm port:8 ci', /has no grant port:8;/);
  await assertRefused('--grant-add port:81 --grant-add node:h1 ci', /invalid --grant "node:h1"/);
  await assertRefused('--grant-add port:80 --grant-rm port:80 ci', /both added and removed/);
  await assertRefused('--stack-rm shop ci', /would have no stack/);
  await assertRefused('--stack-add shop viewer', /is not limited to stacks/);
  await assertRefused('--stack-add shop nobody', /does not exist/);
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 4 }));
  await assertRefused('--grant-add port:81 ci', /too old to update a credential/);
});
