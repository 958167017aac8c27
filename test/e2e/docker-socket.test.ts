import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchIn,
  killAgent,
  onHost,
  openCluster,
  tsctl,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

const skip = skipUnless(findProgram('docker'), 'the docker CLI is not installed');

test('a task that mounts the Docker socket sees and controls the tasks of other nodes', { skip }, async () => {
  // The short name goes through the lab's mapping of Docker Hub.
  const image = 'test/box:1';
  await deploy(cluster, 'sock', {
    services: {
      proxy: { image, init: true, volumes: ['/var/run/docker.sock:/api.sock:ro'] },
      app: { image, init: true, ports: ['8099:99'], deploy: { placement: { constraints: ['node.role == worker'] } } },
    },
  });
  const [[proxy], [app]] = [await converged(cluster, 'sock_proxy', 1), await converged(cluster, 'sock_app', 1)];
  assert.ok(proxy !== undefined && app !== undefined);
  const id = app.task.status.containerId;
  const socket = `unix:///proc/${proxy.task.status.pid}/root/api.sock`;
  const docker = (...args: string[]): Promise<string> =>
    onHost(cluster, proxy.host, [findProgram('docker') ?? '', '-H', socket, ...args]);

  await eventually(
    'the task is listed',
    async () => (await docker('ps', '-q', '--no-trunc', '-f', 'label=com.docker.compose.service=app')) === `${id}\n`,
  );
  const { Networks, Ports } = JSON.parse(await docker('inspect', '-f', '{{json .NetworkSettings}}', id));
  assert.deepEqual([Object.keys(Networks), Object.keys(Ports)], [['sock_default'], ['80/tcp', '99/tcp']]);
  await eventually('its address responds', async () =>
    (await fetchIn(cluster, proxy, `http://${Networks.sock_default.IPAddress}/`)).includes(' to '),
  );
  assert.equal(await docker('exec', id, 'echo', 'remote'), 'remote\n');
  assert.doesNotMatch(await tsctl(cluster, ['ps'], { on: proxy.host }), /sock_app/);

  // A container that inherited a task's labels, as from a committed image, is not presented as that service.
  const labels = JSON.parse(await docker('inspect', '-f', '{{json .Config.Labels}}', id)) as Record<string, string>;
  const inherited = Object.entries(labels).filter(([name]) => /^com\.docker\.(stack|swarm)\./.test(name));
  const flags = inherited.map((label) => `--label=${label.join('=')}`);
  await docker('run', '-d', '--name=standalone', ...flags, cluster.image);
  assert.equal(await docker('ps', '-q', '--no-trunc', '-f', 'label=com.docker.compose.service=app'), `${id}\n`);
  assert.doesNotMatch(await docker('inspect', 'standalone'), /com\.docker\.compose|99\/tcp/);
  await docker('rm', '-f', 'standalone');

  await tsctl(cluster, ['service', 'rm', 'sock_app']);
  await eventually('its events are reported', async () => {
    const events = await docker(
      'events',
      '--since=1h',
      '--until=0s',
      `--filter=container=${id}`,
      '--format={{.Action}}',
    );
    return events === 'start\ndie\nstop\ndestroy\n';
  });
});

test("socket mounts survive a killed agent, and another daemon's socket is left alone", async (t) => {
  const sh = (script: string): Promise<string> => onHost(cluster, 'h5', ['sh', '-ec', script]);
  const run = (name: string, source: string): Promise<string> =>
    sh(`tsctl run -d --read-only --name ${name} -v ${source}:/api.sock:ro ${cluster.image}`);
  const pathIn = async (name: string): Promise<string> => {
    const [{ State }] = JSON.parse(await sh(`tsctl container inspect ${name}`));
    return `/proc/${State.Pid}/root/api.sock`;
  };
  t.after(() => sh('rm -rf /run/docker.sock /run/link.sock; tsctl rm -f standard own directory'));
  await sh(
    `${process.execPath} -e "net.createServer().listen('/run/docker.sock', () => process.kill(process.pid, 9))" || true`,
  );
  const foreign = await sh('stat -c "%F %i" /run/docker.sock');
  await run('standard', '/run/docker.sock');
  await run('own', '/run/tallship/agent.sock');
  // As with earlier versions, this container gets an empty directory where it wanted the socket.
  await run('directory', '/run/link.sock');
  await sh('rmdir /run/link.sock; ln -s tallship/agent.sock /run/link.sock');
  const paths = await Promise.all(['standard', 'own', 'directory'].map(pathIn));

  await killAgent(cluster, 'h5');
  for (const path of paths) {
    await eventually(
      `${path} responds`,
      async () => (await sh(`curl -sm 5 --unix-socket ${path} http://localhost/_ping`)) === 'OK',
    );
    await assert.rejects(sh(`chmod 600 ${path}`), /Read-only/);
  }
  assert.equal(await sh('stat -c "%F %i" /run/docker.sock'), foreign);
});
