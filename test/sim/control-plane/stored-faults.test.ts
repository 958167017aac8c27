/** Each record stores its fault without advice, and the advice is derived for whoever reads it. */
import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

const neededBytes = 32 << 20;

/** A cluster in which the OOM killer ends every task with a limit below `neededBytes`. */
async function start(t: TestContext, version = formatVersion) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
  t.after(() => cluster.stop());
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: version }));
  const { containers } = cluster.agents[0] ?? assert.fail();
  cluster.fate = ({ id, spec: { limits }, status }) => {
    if (status.state === 'STARTING' || limits.memoryBytes === 0 || limits.memoryBytes >= neededBytes) return 'RUNNING';
    for (const container of containers.list().filter(({ name }) => name.endsWith(id)))
      containers.change(container.id, 'oom', { oomKilled: true });
    return 'FAILED';
  };
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const run = async (line: string, code: number, file?: object): Promise<string> => {
    const cli = await attachCli(cluster, {
      Notifications: notificationsService(cluster.store, () => notified.detector),
    });
    const outcome = await cli.tsctl(line, file);
    await cli.stop();
    assert.equal(outcome.code, code, `${line}: ${outcome.err}`);
    return outcome.err.replaceAll(/\s+/g, ' ');
  };
  const deploy = (web: object, code: number): Promise<string> =>
    run('stack deploy --resolve-image never -c - s', code, { services: { web } });
  /** The faults and the sentences that the store has, by the kind of record. */
  const stored = () => {
    const view = cluster.store.view();
    const task = view.list('TASK').findLast(({ status }) => status.error !== '')?.status;
    const update = view.list('SERVICE')[0]?.update;
    const error = view.lookup('DEPLOYMENT', 'stack', 's').at(-1)?.status.error;
    const revision = view.lookup('REVISION', 'stack', 's').at(-1)?.summary;
    return {
      task: task?.fault,
      releases: [update, error, revision].map((one) => one?.fault && `${one.fault.kind} ${one.fault.params['cause']}`),
      text: [task?.error, update?.message, error?.message, revision?.error].join('\n'),
    };
  };
  return { cluster, notified, run, deploy, stored };
}

describe('a fault', { concurrency: 2 }, () => {
  for (const version of [formatVersion, 5])
    it(`of a stack's task is repaired in its Compose file, in a cluster of format version ${version}`, async (t) => {
      const { notified, deploy, stored } = await start(t, version);
      await deploy({ image: 'web' }, 0);
      const said = await deploy({ image: 'web', mem_limit: '16m' }, 1);
      assert.match(
        said,
        /out of memory .* raise the memory limit in the Compose file .* run: tsctl stack rollback s 1/,
      );
      assert.doesNotMatch(said, /service update/);
      const { task, releases, text } = stored();
      assert.doesNotMatch(text, /tsctl|raise/);
      assert.equal(task?.kind, version === 5 ? undefined : 'out-of-memory');
      assert.deepEqual(releases, Array(3).fill(version === 5 ? undefined : 'tasks-failed out-of-memory'));
      const entry = notified.problems().find(({ kind }) => kind === 'deploy-failed');
      assert.match(entry?.cause ?? '', /raise the memory limit in the Compose file/);
    });

  it('of a plain service ends the command and the entry with the remedy that repairs it', async (t) => {
    const { cluster, notified, run } = await start(t);
    const said = await run('service create --no-resolve-image --name web --limit-memory 16m web', 1);
    const [, command = assert.fail(said)] = /to raise the memory limit, run: tsctl (.*? web)/.exec(said) ?? [];
    await cluster.clock.advance(60_000);
    assert.deepEqual(
      notified.problems().map((entry) => entry.command),
      [`tsctl ${command}`],
    );
    await run(command, 0);
    await cluster.clock.advance(120_000);
    assert.deepEqual(notified.problems(), []);
  });

  it('of a pull names the image, and ends with the update that it has paused', async (t) => {
    const { deploy, stored } = await start(t);
    await deploy({ image: 'web' }, 0);
    await deploy({ image: 'unpullable' }, 1);
    const { task, releases } = stored();
    assert.deepEqual([task?.kind, task?.params['image']], ['pull-failed', 'unpullable']);
    assert.deepEqual(releases, Array(3).fill('tasks-failed pull-failed'));
    await deploy({ image: 'web' }, 0);
    assert.deepEqual(stored().releases, [undefined, undefined, undefined]);
  });
});
