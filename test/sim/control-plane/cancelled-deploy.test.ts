/** What the history, the list and the error say about a deploy that another client's change has cancelled. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';
import { site, start as startSite } from './visited-site.ts';

async function start(t: TestContext) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  cluster.fate = ({ spec }) => (spec.container.image === 'quick' ? 'COMPLETE' : 'RUNNING');
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const cli = await attachCli(cluster, { Notifications: notificationsService(cluster.store, () => notified.detector) });
  t.after(async () => {
    await cli.stop();
    await cluster.stop();
  });
  const deploy = (migration: string, image: string, flags = '') => {
    const web = { image, depends_on: { migrate: { condition: 'service_completed_successfully' } } };
    const line = `stack deploy --no-resolve-image ${flags}-c - shop`;
    return cli.tsctl(line, { services: { migrate: { image: migration }, web } });
  };
  const migration = () => cluster.agents[0]?.running().find(({ spec }) => spec.container.image === 'slow');
  const failure = () => notified.problems().find(({ kind }) => kind === 'deploy-failed');
  assert.equal((await deploy('quick', 'v1')).code, 0);
  return { cluster, cli, deploy, migration, failure };
}

for (const [change, repair] of [
  ['service update --detach --env-add DEBUG=1 shop_web', 'deploy'],
  ['service rm shop_web', 'rollback'],
] as const)
  test(`a deploy that \`${change}\` cancels during its migration is recorded and listed`, async (t) => {
    const { cluster, cli, deploy, migration, failure } = await start(t);
    const deployed = deploy('slow', 'v2', '--rollback-on-failure -m release ');
    while (migration() === undefined) await cluster.clock.advance(10);
    assert.equal((await cli.tsctl(change)).code, 0);
    const { code, err } = await deployed;
    assert.equal(code, 1);
    assert.match(
      err,
      /cancelled and not rolled back, so the stack may be partly updated\n.*run: tsctl stack status shop/,
    );
    cluster.agents[0]?.containers.exit(migration()?.status.containerId ?? '', 0);
    await cluster.clock.advance(5000);
    const { title, cause, command } = failure() ?? assert.fail();
    assert.equal(title, 'the deploy of stack shop was cancelled and left it partly updated');
    assert.match(cause, /it did not reach shop_web; deploy again/);
    assert.match((await cli.tsctl(command.replace('tsctl ', ''))).out, /deploy +unverified +release +shop_web was/);
    assert.match(Object.values(await cli.tsctl('stack status shop')).join(), /left it partly updated/);
    const repaired = await (repair === 'deploy' ? deploy('slow', 'v2') : cli.tsctl('stack rollback shop'));
    assert.equal(repaired.code, 0, repaired.err);
    await cluster.clock.advance(10_000);
    assert.equal(failure(), undefined);
  });

test('a deploy that a stop cancels is not listed', async (t) => {
  const { cluster, cli, deploy, failure } = await start(t);
  assert.equal((await deploy('slow', 'v2', '--detach ')).code, 0);
  await cluster.clock.advance(5000);
  assert.equal((await cli.tsctl('stack stop -p shop')).code, 0);
  await cluster.clock.advance(10_000);
  assert.equal(failure(), undefined);
});

test('a cancelled deploy has its own revision, and ends the entry of an earlier rollback', async (t) => {
  const { stack, clock, web, update } = await startSite(t, site('v1'), 25);
  const { cluster } = stack;
  const notified = await Notified.start(t, cluster.store, clock, cluster);
  const kinds = (): string[] => notified.problems().map(({ kind }) => kind);
  await stack.deploy(site('s500'), { rollbackOnFailure: true });
  await clock.advance(60_000);
  assert.ok(kinds().includes('deploy-failed'));
  const number = await stack.submit({ desired: site('e50'), options: { rollbackOnFailure: true, message: 'abc' } });
  await stack.until(() => web().update.message.startsWith('watching'));
  assert.match(await update('e60'), /paused/);
  await clock.advance(10_000);
  assert.deepEqual([kinds().includes('deploy-failed'), kinds().includes('update-failed')], [false, true]);
  const { summary, services } = cluster.store.view().list('REVISION').at(-1) ?? assert.fail();
  assert.deepEqual(
    [summary.revision, summary.actor, summary.message, services[0]?.task.container.image],
    [stack.status(number).revision, 'ci', 'abc', 'e50'],
  );
  await stack.ended(await stack.submit({ rollbackTo: 0 }));
  assert.deepEqual(stack.history().slice(3, 5), ['deploy unverified', 'untracked unverified']);
  assert.deepEqual(stack.specs(), ['web v1']);
});

test('the entry of a rollback does not say that its version serves once a superseded deploy has replaced it', async (t) => {
  const { stack, clock, web } = await startSite(t, site('v1'), 25);
  const notified = await Notified.start(t, stack.cluster.store, clock, stack.cluster);
  await stack.deploy(site('s500'), { rollbackOnFailure: true });
  await stack.submit({ desired: site('e50') });
  await stack.until(() => web().spec.task.container.image === 'e50');
  await stack.submit({ desired: site('e60') });
  await clock.advance(5000);
  const { cause } = notified.problems().find(({ kind }) => kind === 'deploy-failed') ?? assert.fail();
  assert.match(cause, /^the stack has changed since the rollback to revision 1/);
});

test('a deploy that watches doubtful requests is not stuck', async (t) => {
  const { stack, clock, web } = await startSite(t, site('v1'), 25);
  const notified = await Notified.start(t, stack.cluster.store, clock, stack.cluster);
  const number = await stack.submit({ desired: site('e50') });
  let watchedSeconds = 0;
  while (stack.status(number).state === 'DEPLOYMENT_RUNNING') {
    await clock.advance(1000);
    if (web().update.message.startsWith('watching')) watchedSeconds += 1;
    assert.ok(!notified.risks().some(({ kind }) => kind === 'deploy-stuck'));
  }
  assert.ok(watchedSeconds > 75, String(watchedSeconds));
});
