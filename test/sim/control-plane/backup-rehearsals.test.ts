import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { submitDeployment } from '../../../manager/api/stacks/deployments.ts';
import { overviewOf, startRehearser } from '../../../manager/backups/index.ts';
import { planData } from '../../../manager/backups/plan.ts';
import type { RehearserOptions } from '../../../manager/backups/rehearsal/rehearser.ts';
import { applySettings } from '../../../manager/backups/settings.ts';
import { rehearsalFailed } from '../../../manager/health/checks/backups.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { createLog } from '../../../proto/base/index.ts';
import type { ConfigureBackupsRequest } from '../../../proto/gen/tallship/v1/ConfigureBackupsRequest.ts';
import { commandOf } from '../../../proto/model/health/remedy.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { AppError } from '../../../proto/rpc/index.ts';
import { specOf } from './data-cluster.ts';
import { raft, RestoreCluster } from './restore-cluster.ts';

const labels = { [stackLabel]: 'shop' };

/** Stack shop with a volume on node 1, backed up with the row `old` and now holding `new`. */
async function start(t: TestContext) {
  const cluster = await RestoreCluster.start(t);
  const { data } = cluster;
  const { store, clock } = data.sim;
  await data.deploy('shop_db', ['shop_data'], { labels, on: 1 });
  data.agent(1).disk.rows.set('shop_data', ['old']);
  await cluster.backUp();
  data.agent(1).disk.rows.set('shop_data', ['new']);
  const log = createLog({ component: 'backups', level: 'fatal' });
  const options: RehearserOptions = {
    store,
    clock,
    log,
    restores: cluster.requests,
    submit: (request, actor) => submitDeployment(store, raft, request, actor),
  };
  let rehearser = startRehearser(options);
  t.after(() => rehearser.stop());
  const overview = () => overviewOf(store.view());
  const configure = (request: ConfigureBackupsRequest) => store.update((tx) => applySettings(tx, request));
  const until = async (holds: () => unknown, stepMs = 100): Promise<void> => {
    for (let steps = 0; !holds(); steps += 1) {
      assert.ok(steps < 1000, JSON.stringify(overview().rehearsalCopy));
      await clock.advance(stepMs);
    }
  };
  const status = (): string => {
    const verdict = rehearsalFailed.judge(store.view(), 'backups', { nowMs: clock.now(), isOpen: false });
    return verdict.state === 'failing'
      ? `${verdict.description.cause} -> ${commandOf(verdict.description.remedy)}`
      : verdict.state;
  };
  const outcome = () => until(() => !overview().rehearsal && !overview().rehearsalCopy, 1000).then(status);
  return {
    cluster,
    data,
    store,
    overview,
    configure,
    until,
    status,
    outcome,
    rehearse: () => configure({ startsRehearsal: true }).then(outcome),
    runningCopy: async (): Promise<string> => {
      await until(() => data.nodesOf(`${overview().rehearsalCopy?.name}_db`).length > 0);
      return overview().rehearsalCopy?.name ?? assert.fail();
    },
    elect: async (): Promise<void> => {
      await rehearser.stop();
      await cluster.elect();
      rehearser = startRehearser(options);
    },
    assertClean: async (): Promise<void> => {
      await data.settle();
      const objects = (['SERVICE', 'NETWORK', 'STACK', 'RESTORE'] as const).map((kind) => store.view().list(kind));
      assert.doesNotMatch(JSON.stringify([data.copies(), objects]), /rehearsal-/);
      assert.deepEqual(cluster.seenBy('shop_db', 'shop_data'), ['node1: new']);
    },
  };
}

test('a scheduled rehearsal runs a confined copy, and removes it, with an election in each phase', async (t) => {
  const { cluster, store, overview, configure, until, runningCopy, elect, outcome, assertClean } = await start(t);
  cluster.stepMs = 500;
  await configure({ rehearseSchedule: `${new Date(cluster.data.sim.clock.now() + 60_000).getUTCMinutes()} * * * *` });
  await until(() => overview().rehearsalCopy);
  await elect();
  const name = await runningCopy();
  assert.deepEqual(cluster.seenBy(`${name}_db`, `${name}_data`), ['node1: old']);
  assert.equal(store.view().byName('NETWORK', name)?.spec.internal, true);
  assert.equal(
    planData(store.view())
      .map(({ item }) => item.name)
      .join(),
    'shop_data',
  );
  await elect();
  await until(() => overview().rehearsalCopy?.error !== undefined, 20);
  await elect();
  assert.equal(await outcome(), 'ok');
  await assertClean();
});

test('a failed restore is a problem until a rehearsal passes', async (t) => {
  const { cluster, rehearse, assertClean } = await start(t);
  cluster.onStep = ({ type }) => {
    if (type === 'download') throw new AppError('failedPrecondition', 'a blob is missing');
  };
  assert.match(await rehearse(), /stack shop: the restore failed: .*missing -> tsctl backup rehearse/);
  await assertClean();
  cluster.onStep = () => undefined;
  assert.equal(await rehearse(), 'ok');
});

test('what cannot be checked does not pass', async (t) => {
  const { cluster, data, configure, rehearse, assertClean } = await start(t);
  await cluster.backUp('shop_data');
  assert.match(await rehearse(), /not checked: the newest backup lacks shop_data/);
  await data.deploy('blog_web', ['/srv/blog'], { labels: { [stackLabel]: 'blog' } });
  await cluster.backUp();
  assert.match(await rehearse(), /^stack blog: not checked: it writes to the host's \/srv\/blog,/);
  await configure({ rehearseStacks: { names: ['shop'] } });
  assert.equal(await rehearse(), 'ok');
  await assertClean();
});

test('a stack with a project directory is rehearsed, and the copy of that directory is deleted', async (t) => {
  const { cluster, data, rehearse, assertClean } = await start(t);
  const dataRoot = '/srv/shop/conf';
  data.agent(1).disk.rows.set(dataRoot, ['setting']);
  const mount = { source: dataRoot, project: { key: 'shop/conf', dataRoot } };
  await data.deploy('shop_web', [mount], { labels, on: 1 });
  await cluster.backUp();
  assert.equal(await rehearse(), 'ok');
  await assertClean();
  assert.deepEqual(data.agent(1).disk.rows.get(dataRoot), ['setting']);
});

test('a copy that loses its node fails, and is removed when the node returns', async (t) => {
  const { data, configure, runningCopy, until, status, outcome, assertClean } = await start(t);
  await configure({ startsRehearsal: true });
  await runningCopy();
  await data.power(1, 'off');
  await until(() => /cannot be removed yet/.test(status()), 5000);
  await data.power(1, 'on');
  await outcome();
  await assertClean();
});

test('turning backups off still removes the copy', async (t) => {
  const { configure, runningCopy, outcome, assertClean } = await start(t);
  await configure({ startsRehearsal: true });
  await runningCopy();
  await configure({ isPaused: true });
  assert.equal(await outcome(), 'removed');
  await assertClean();
});

test("a user's volume with the copy's name is left alone", async (t) => {
  const { cluster, data, configure, until, outcome } = await start(t);
  const original = cluster.requests.start.bind(cluster.requests);
  const created = Promise.withResolvers<void>();
  let volume = '';
  cluster.requests.start = async (request, ...rest) => {
    volume = `${request.name}_data`;
    await created.promise;
    return original(request, ...rest);
  };
  await configure({ startsRehearsal: true });
  await until(() => volume);
  await data.setDisk(1, volume, 'STORAGE_USED');
  data.agent(1).disk.rows.set(volume, ['mine']);
  created.resolve();
  assert.match(await outcome(), /not checked: the name \S+ is in use/);
  assert.deepEqual(data.agent(1).disk.rows.get(volume), ['mine']);
});

for (const [what, isInStack, reason] of [
  ['stack', true, /its copy is kept/],
  ['volume', false, /not deleting volume .* service mine uses it/],
] as const)
  test(`the copy's ${what} is kept once a user's service uses it`, async (t) => {
    const { cluster, data, configure, runningCopy, outcome } = await start(t);
    await configure({ startsRehearsal: true });
    const name = await runningCopy();
    await data.sim.create(specOf('mine', [`${name}_data`], { labels: isInStack ? { [stackLabel]: name } : {} }));
    assert.match(await outcome(), reason);
    await data.settle();
    assert.deepEqual(cluster.seenBy('mine', `${name}_data`), ['node1: old']);
  });

test("a restore's plan warns of a damaged backup", async (t) => {
  const { cluster, store } = await start(t);
  const damagedRunIds = cluster.bucket.runs.map(({ id }) => id);
  const verification = {
    finishedAtMs: 0,
    runs: 1,
    readPercent: 0,
    errors: ['a blob is missing'],
    damagedRunIds,
    alteredPackIds: [],
    unrecordedRunIds: [],
  };
  await store.update((tx) => tx.patch('BACKUP_CONFIG', 'backups', { verification }));
  assert.match((await cluster.begin({ stack: 'shop', dryRun: true })).warnings.join(), /backup \w+ is damaged/);
});

test('a copy whose health check fails gets a minute, and fails with the cause', async (t) => {
  const { cluster, data, rehearse, assertClean } = await start(t);
  await data.deploy('shop_web', [], {
    labels: { ...labels, 'tallship.behavior': 'compose' },
    container: { healthCheck: { test: ['CMD', 'false'] } },
  });
  await cluster.backUp();
  await data.remove('shop_web');
  const startedAtMs = data.sim.clock.now();
  assert.match(await rehearse(), /did not become healthy: \S+_web: .*exited with code 1 and no output ->/);
  assert.equal(Math.floor((data.sim.clock.now() - startedAtMs) / 60_000), 1);
  await assertClean();
});

test('a failing copy is listed only as a failed rehearsal', async (t) => {
  const { data, store, configure, until, overview } = await start(t);
  const { sim } = data;
  const notified = await Notified.start(t, store, sim.clock, sim);
  const { fate } = sim;
  sim.fate = (task) =>
    store.view().get('SERVICE', task.serviceId)?.spec.name.startsWith('rehearsal-') ? 'STARTING' : fate(task);
  await configure({ startsRehearsal: true });
  await until(() => {
    assert.deepEqual(
      notified.problems().filter(({ title }) => title.includes('rehearsal-')),
      [],
    );
    return notified.problems().some(({ kind }) => kind === 'rehearsal-failed');
  }, 5000);
  assert.match(overview().lastRehearsal?.results[0]?.error ?? '', /did not become healthy/);
});
