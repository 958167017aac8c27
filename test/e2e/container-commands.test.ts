import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { down } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { converged, deploy, eventually, killAgent, onHost, openOwnCluster, tsctl } from './cluster.ts';
import type { Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openOwnCluster('commands', { hostCount: 1, managerCount: 1 })));
after(() => down(cluster.lab));

test("a task's container keeps its task, addresses, ports and log through a restart and a hold", async () => {
  const app = {
    image: await pushImage(cluster.lab, { name: 'test/page:1', programs: [], command: ['sh'] }),
    init: true,
    command: [
      'sh',
      '-c',
      'echo run >>/tmp/index.html; busybox wc -l </tmp/index.html; exec busybox httpd -f -p 8000 -h /tmp',
    ],
    ports: [{ target: 8000, mode: 'host' }],
    labels: { 'tallship.on-stop': 'hold', 'tallship.outage-policy': 'fence' },
  };
  await deploy(cluster, 'again', { services: { app } });
  const [{ task, host } = assert.fail()] = await converged(cluster, 'again_app', 1);
  const id = task.status.containerId;
  const run = (...args: string[]): Promise<string> => tsctl(cluster, args, { on: host });
  const addresses = async (): Promise<unknown> => {
    const [{ NetworkSettings }] = JSON.parse(await run('container', 'inspect', id));
    return [NetworkSettings.Ports, NetworkSettings.Networks.again_default.IPAddress];
  };
  const first = await addresses();
  const url = `127.0.0.1:${task.status.ports[0]?.publishedPort}`;
  const expectRuns = async (count: number): Promise<void> => {
    await eventually(
      'it answers',
      async () => (await onHost(cluster, host, ['curl', '-sm', '2', url])) === 'run\n'.repeat(count),
    );
    await eventually('its log continues', async () =>
      (await tsctl(cluster, ['service', 'logs', 'again_app'])).includes(` ${count}\n`),
    );
    assert.equal((await converged(cluster, 'again_app', 1))[0]?.task.id, task.id);
    assert.deepEqual(await addresses(), first);
  };

  await assert.rejects(run('restart', '--signal', 'NOPE', id), /Invalid signal/);
  await assert.rejects(run('container', 'rename', id, 'other'), /its service decides that/);
  await assert.rejects(run('container', 'update', '--restart', 'always', id), /its service decides that/);
  await run('restart', id);
  await expectRuns(2);
  assert.match(await run('events', '--local', '--since', '10m', '--until', '0s', '-o', 'json'), /"Action":"restart"/);

  await run('stop', id);
  await run('container', 'prune', '--force');
  await killAgent(cluster, host);
  await eventually('the agent lists it as stopped', async () =>
    (await run('ps', '-aq', '--no-trunc', '--filter', 'status=exited')).includes(id),
  );
  await run('start', id);
  await expectRuns(3);
});
