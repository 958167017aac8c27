import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

for (const [kind, noun, action] of [
  ['SECRET', 'secret', 'pause'],
  ['SECRET', 'secret', 'rollback'],
  ['CONFIG', 'config', 'pause'],
] as const) {
  test(`a failed ${noun} rotation with the failure action ${action} suggests a command that restores the content`, async (t) => {
    const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    await cluster.clock.advance(5000);
    const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
    const cli = await attachCli(cluster, {
      Notifications: notificationsService(cluster.store, () => notified.detector),
    });
    t.after(() => cli.stop().then(() => cluster.stop()));
    const run = async (line: string, status = 0, content?: object): Promise<string> => {
      const { code, out, err } = await cli.tsctl(line, content);
      assert.equal(code, status, `${line}: ${out}${err}`);
      return out + err;
    };
    const isBad = (id: string): boolean => cluster.store.view().get(kind, id)?.spec.data.includes('bad') === true;
    cluster.fate = ({ spec: { container } }) =>
      [...container.secrets, ...container.configs].some(({ source }) => isBad(source)) ? 'FAILED' : 'RUNNING';
    await run(`${noun} create key -`, 0, { value: 'good' });
    await run(
      `service create --no-resolve-image --name s_web --label com.docker.stack.namespace=s --update-failure-action ${action} --${noun} key v1`,
    );

    const failure = await run(`${noun} rotate key`, 1, { value: 'bad' });
    const [, advice = assert.fail(failure)] = /^to roll back, run: tsctl (.*)$/m.exec(failure) ?? [];
    assert.equal(advice, `${noun} rotate --rollback key`);
    const status = await cli.tsctl('stack status s');
    assert.ok(status.out.includes(`tsctl ${advice}\n`), status.out + status.err);
    assert.doesNotMatch(status.out + status.err, /(service|stack) rollback/);
    await run(advice);
    const current = cluster.store.view().byName(kind, 'key') ?? assert.fail();
    assert.equal(current.spec.data.toString(), '{"value":"good"}');
    const running = cluster.agents.flatMap((agent) => agent.running());
    assert.deepEqual(
      running.map(({ spec }) => spec.container[`${noun}s`][0]?.source),
      [current.id],
    );

    await run(`${noun} rotate key`, 1, { value: 'bad' });
    const second = await run(`${noun} rotate key`, 1, { value: 'bad too' });
    assert.match(second, /the previous content of key had failed, .* rotate again with content that works/);
    assert.doesNotMatch(second, /run: tsctl .* rotate --rollback/);
    await run(`${noun} rotate key`, 0, { value: 'good' });
  });
}

for (const [name, mayUndo] of [
  ['shop_key', true],
  ['shared', false],
] as const)
  test(`a deployer is told to undo a rotation only if it may: ${name}`, async (t) => {
    const cluster = await SimulatedCluster.start({ seed: 1, nodes: 1 });
    await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    await cluster.clock.advance(5000);
    const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
    const services = { Notifications: notificationsService(cluster.store, () => notified.detector) };
    const credential = { role: 'deployer', scope: { stacks: ['shop'], grants: ['secret:shared'] } };
    const admin = await attachCli(cluster, services);
    const deployer = await attachCli(cluster, services, undefined, {}, credential);
    t.after(() => Promise.all([admin.stop(), deployer.stop()]).then(() => cluster.stop()));
    const isBad = (id: string): boolean => cluster.store.view().get('SECRET', id)?.spec.data.includes('bad') === true;
    cluster.fate = ({ spec }) => (spec.container.secrets.some(({ source }) => isBad(source)) ? 'FAILED' : 'RUNNING');
    const owner = mayUndo ? deployer : admin;
    await owner.tsctl(`secret create ${name} -`, { value: 'good' });
    const file = { services: { web: { image: 'v1', secrets: [name] } }, secrets: { [name]: { external: true } } };
    assert.equal((await deployer.tsctl('stack deploy --no-resolve-image -c - shop', file)).code, 0);
    assert.equal((await owner.tsctl(`secret rotate ${name}`, { value: 'bad' })).code, 1);

    for (const line of ['status', 'stack status shop']) {
      const { out, err } = await deployer.tsctl(line);
      assert.equal((out + err).includes(`rotate --rollback ${name}`), mayUndo, out + err);
      if (!mayUndo && line === 'status')
        assert.match((out + err).replaceAll(/\s+/g, ' '), /only an admin can undo the rotation/);
    }
    const { code, err } = await deployer.tsctl(`secret rotate --rollback ${name}`);
    assert.equal(code === 0, mayUndo, err);
  });
