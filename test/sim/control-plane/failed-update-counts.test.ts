/** While an update fails, each node and each slot counts once, and each service shows its own error. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ServiceStatus } from '../../../cli/commands/stack/status/service-status.ts';
import { notificationsService } from '../../../manager/api/health/notifications.ts';
import { Notified } from '../../../manager/notifications/testing/notified.ts';
import { formatVersion } from '../../../proto/model/cluster/format-version.ts';
import { attachCli } from './cli-cluster.ts';
import { SimulatedCluster } from './cluster.ts';

/** Starts two nodes. */
async function start(t: TestContext) {
  const cluster = await SimulatedCluster.start({ seed: 1, nodes: 2 });
  await cluster.store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
  const notified = await Notified.start(t, cluster.store, cluster.clock, cluster);
  const Notifications = notificationsService(cluster.store, () => notified.detector);
  const { tsctl, stop } = await attachCli(cluster, { Notifications });
  t.after(() => stop().then(() => cluster.stop()));
  const run = async (line: string, file?: object): Promise<string> => {
    const { out, err } = await tsctl(line, file);
    await cluster.clock.advance(20_000);
    return err + out;
  };
  const deploy = (services: object): Promise<string> =>
    run('stack deploy --no-resolve-image --timeout 40s -c - shop', { services, volumes: { data: {} } });
  return { cluster, tsctl, run, deploy };
}

const tooMuch = { resources: { reservations: { memory: '900g' } } };
const hook = { pre_start: [{ command: ['pre_start'] }] };

test('a node that a replacement does not fit on counts once', async (t) => {
  const { deploy } = await start(t);
  await deploy({ web: { image: 'v1' } });
  assert.match(await deploy({ web: { image: 'v1', deploy: tooMuch } }), /no suitable node \(2 lack memory[^,]*\)/);
});

test("a global service's pending replacement does not count beside its predecessor", async (t) => {
  const { run, deploy } = await start(t);
  await deploy({ web: { image: 'v1', deploy: { mode: 'global' } } });
  const output = await deploy({ web: { image: 'v1', deploy: { mode: 'global', ...tooMuch } } });
  assert.match(output, /shop_web has 0 of 2 tasks running/);
  assert.match(await run('service ls'), /shop_web +global +2\/2 /);
});

test("a node on which a global service's hook has failed still counts", async (t) => {
  const { cluster, run, deploy } = await start(t);
  for (const [index, { containers }] of cluster.agents.entries()) containers.hookExitCode = () => index * 3;
  const web = { image: 'v1', restart: 'no', volumes: ['data:/data'], ...hook, deploy: { mode: 'global' } };
  assert.match(await deploy({ web }), /shop_web has 1 of 2 tasks running/);
  await cluster.clock.advance(60_000);
  assert.match(await run('status --all'), /service shop_web has 1 of 2 tasks ready/);
  assert.match(await run('stack status shop'), /web +1\/2 /);
  assert.match(await run('service ls'), /shop_web +global +1\/2 /);
});

test('each service whose update has failed shows its own error', async (t) => {
  const { cluster, tsctl, deploy } = await start(t);
  const on = (host: number): object => ({ placement: { constraints: [`node.hostname==node${host}`] } });
  await deploy({ one: { image: 'v1', deploy: on(1) }, two: { image: 'v1', deploy: on(2) } });
  for (const [index, { containers }] of cluster.agents.entries()) containers.hookExitCode = () => 41 + index;
  await deploy({ one: { image: 'v2', ...hook, deploy: on(1) }, two: { image: 'v2', ...hook, deploy: on(2) } });
  const services = JSON.parse((await tsctl('stack status -o json shop')).out) as ServiceStatus[];
  assert.deepEqual(
    services.map(({ cause }) => /code (4\d)/.exec(cause)?.[1]),
    ['41', '42'],
  );
  for (const { next } of services) assert.equal(next, 'tsctl stack rollback shop 1');
});
