import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { flagsOn } from '../../../cli/commands/service/flags.ts';
import { longName } from '../../../cli/commands/shared/flags.ts';
import type { ContainerSpec } from '../../../proto/gen/tallship/v1/ContainerSpec.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { startCliCluster } from './cli-cluster.ts';

const { cluster, tsctl, stop } = await startCliCluster(formatVersion);
after(stop);

async function run(line: string, file: object = {}): Promise<string> {
  const { code, err } = await tsctl(line, file);
  assert.equal(code, 0, `${line}: ${err}`);
  return err;
}

function containerOf(name: string): ContainerSpec {
  return cluster.store.view().byName('SERVICE', name)?.spec.task.container ?? assert.fail(`no service ${name}`);
}

test('every removal of `service update` warns if it matches nothing', async () => {
  await run('service create -d --no-resolve-image -e A=hidden -e B=2 --constraint node.role==worker app');
  // `--publish-rm` fails instead.
  const flags = flagsOn('update')
    .map((flag) => longName(flag.flags))
    .filter((flag) => flag.endsWith('-rm') && flag !== '--publish-rm');
  const err = await run(`service update -d ${flags.map((flag) => `${flag} nosuch`).join(' ')} app`);
  assert.deepEqual(err.match(/(?<=^warning: )\S+(?= nosuch removed nothing; service app has )/gm), flags);
  assert.match(err, /--env-rm nosuch .* has A, B\n/);
  assert.match(err, /--constraint-rm nosuch .* has node.role==worker\n/);
  assert.match(err, /--secret-rm nosuch .* has none\n/);
  assert.equal(
    await run('service update -d --env-rm A=hidden --env-rm B --env-rm B app'),
    'warning: --env-rm A=... removed nothing; service app has A, B\n',
  );
  assert.deepEqual(containerOf('app').env, ['A=hidden']);
});

test('a secret or config is removed by its Compose name, unless that is ambiguous', async () => {
  const configs = { site: { content: 'a' }, one: { content: 'b' }, two: { content: 'c' } };
  const mounted = [
    { source: 'site', target: '/etc/site' },
    { source: 'one', target: '/two' },
    { source: 'two', target: '/x' },
  ];
  const web = { image: 'v1', secrets: ['token'], configs: mounted };
  const secrets = { token: { environment: 'HOME', name: 'own' } };
  await run('stack deploy -d --no-resolve-image -c - vars', { services: { web }, configs, secrets });
  assert.doesNotMatch(await run('service update -d --secret-rm token --config-rm site vars_web'), /removed nothing/);
  assert.deepEqual(containerOf('vars_web').secrets, []);
  assert.match(
    await run('service update -d --config-rm two vars_web'),
    /removed nothing; .* has vars_one-\w+, vars_two-/,
  );
  assert.deepEqual(
    containerOf('vars_web').configs.map(({ target }) => target),
    ['/two', '/x'],
  );
});

test('repeating the removal of a rotated secret keeps the secret that has taken its file name', async () => {
  for (const name of ['old', 'new']) await run(`secret create ${name} -`);
  await run('stack deploy -d --no-resolve-image -c - keys', {
    services: { web: { image: 'v1', secrets: ['old'] } },
    secrets: { old: { external: true } },
  });
  await run('service update -d --secret-rm old --secret-add source=new,target=old keys_web');
  assert.match(await run('service update -d --secret-rm old keys_web'), /removed nothing; service keys_web has new\n/);
  assert.equal(containerOf('keys_web').secrets.length, 1);
});

test('`node update` and `volume update` warn of a label that is not set', async () => {
  await run('node update --label-add zone=a --label-add rack=1 node1');
  assert.equal(await run('node update --label-rm rack node1'), '');
  assert.equal(
    await run('node update --label-rm rack node1'),
    'warning: --label-rm rack removed nothing; node node1 has zone\n',
  );
  await run('service create -d --no-resolve-image --mount source=data,target=/data db');
  assert.match(
    await run('volume update -d --label-rm tallship.copies data'),
    /^warning: --label-rm tallship.copies removed nothing; volume data has none$/m,
  );
});
