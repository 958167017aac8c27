/** What the user is told when no node has the label that a service needs. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { Installation } from './installation.ts';

function file(image: string, deploy: object = {}, constraint = 'node.labels.tier == web'): object {
  return { services: { web: { image, deploy: { ...deploy, placement: { constraints: [constraint] } } } } };
}

async function start(t: TestContext, first: object): Promise<Installation> {
  const cluster = await Installation.start(t);
  await cluster.tsctl('node update --label-add tier=web node2');
  await cluster.deploy(first);
  return cluster;
}

async function deployOutput(cluster: Installation, stack: object, flags: string, code: number): Promise<string> {
  const line = `tsctl stack deploy --no-resolve-image ${flags} -c - shop`;
  const { code: actual, stdout, stderr } = await cluster.type(line, JSON.stringify(stack));
  assert.equal(actual, code, stdout + stderr);
  return stdout + stderr;
}

const addLabel = /run: tsctl node update --label-add tier=web node2/;

test('a global service whose last node loses the label', async (t) => {
  const stack = file('web', { mode: 'global' });
  const cluster = await start(t, stack);
  await cluster.tsctl('node update --label-add tier=web node1');
  await cluster.wait(10_000);
  assert.equal((await cluster.type('tsctl node update --label-rm tier node1')).stderr, '');
  const { stderr } = await cluster.type('tsctl node update --label-rm tier node2');
  assert.match(stderr, /warning: service shop_web: no node meets node.labels.tier == web, so it will run nowhere/);
  await cluster.wait(40_000);
  const { code, stdout } = await cluster.type('tsctl status');
  assert.equal(code, 0);
  assert.match(stdout, /service shop_web runs on no node/);
  assert.match(await deployOutput(cluster, stack, '--dry-run', 0), /warning: service shop_web: no node meets/);
  await followRemedy(cluster, 'tasks-failing', 'node update', { ends: true });
  await cluster.eventually(async () => assert.equal([1, 2].flatMap((host) => cluster.host(host).running()).length, 1));
});

test('a failed deploy or rollback suggests the label, and no rollback that needs it too', async (t) => {
  const cluster = await start(t, file('web'));
  const removal = await cluster.type('tsctl node update --label-rm tier node2');
  assert.match(removal.stderr, /warning: service shop_web: no node meets .*, so no new task can start/);
  const deploy = await deployOutput(cluster, file('web2'), '--timeout 40s', 1);
  const rollback = await cluster.type('tsctl stack rollback --timeout 40s shop 1');
  assert.notEqual(rollback.code, 0);
  for (const output of [deploy, rollback.stdout + rollback.stderr]) {
    assert.match(output, addLabel);
    assert.doesNotMatch(output, /tsctl stack rollback/);
  }
  await followRemedy(cluster, 'deploy-failed', 'node update', { check: () => cluster.deploy(file('web2')) });
  await cluster.eventually(async () =>
    assert.deepEqual(
      (await listEntries(cluster)).filter(({ object }) => object.startsWith('shop')),
      [],
    ),
  );
});

test('a mistyped value is rolled back, and no advice overwrites the label', async (t) => {
  const cluster = await start(t, file('web'));
  await cluster.tsctl('node update --label-add tier=db node1');
  const output = await deployOutput(cluster, file('web', {}, 'node.labels.tier == wbe'), '--timeout 40s', 1);
  assert.doesNotMatch(output, /--label-add/);
  await followRemedy(cluster, 'deploy-failed', 'stack rollback', { ends: true });
});
