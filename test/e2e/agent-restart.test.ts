import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { closeCluster, converged, deploy, eventually, inTask, killAgent, listTasks, onHost } from './cluster.ts';
import { openCluster, tsctl, type Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

const on = 'h4';
const placed = { placement: { constraints: [`node.hostname == ${on}`] } };
const onWorker = (...args: string[]): Promise<string> => tsctl(cluster, args, { on });

it('a restarted agent keeps a copy of a task, and replaces a task whose post_start hooks it interrupted', async (t) => {
  const { image } = cluster;
  await deploy(cluster, 'origin', { services: { app: { image, post_start: [{ command: 'true' }], deploy: placed } } });
  const [origin] = await converged(cluster, 'origin_app', 1);
  assert.ok(origin);
  await onWorker('commit', origin.task.status.containerId, 'copy:1');
  await deploy(cluster, 'steady', { services: { app: { image, post_start: [{ command: 'true' }], deploy: placed } } });
  const [steady] = await converged(cluster, 'steady_app', 1);
  await tsctl(cluster, ['stack', 'rm', 'origin']);
  await onWorker('run', '-d', '--name', 'copy', 'copy:1');
  t.after(() => onWorker('rm', '-f', 'copy'));
  await onWorker('exec', 'copy', 'sh', '-c', 'echo kept >/notes');

  // Only the first task finds no file in the volume, and stays in its first hook.
  const first = ['sh', '-c', '[ -e /data/begun ] || { : >/data/begun; sleep 3600; }'];
  const hooks = [{ command: first }, { command: ['sh', '-c', 'echo done >/second'] }];
  const app = { image, volumes: ['data:/data'], post_start: hooks, deploy: placed };
  // The deploy reports the interrupted task, or outlasts it.
  const deployed = deploy(cluster, 'hooks', { services: { app }, volumes: { data: {} } }).catch(() => undefined);
  await eventually('the first hook runs', async () => {
    const [id = ''] = (await onWorker('ps', '-q', '--filter', 'name=hooks_app')).split('\n');
    return (await onWorker('exec', id, 'ls', '/data')) === 'begun\n';
  });
  await killAgent(cluster, on);
  const [replacement] = await converged(cluster, 'hooks_app', 1);
  await deployed;
  assert.ok(replacement);
  assert.equal(await inTask(cluster, replacement, ['cat', '/second']), 'done\n');
  const errors = (await listTasks(cluster)).map(({ status }) => status.error).filter(Boolean);
  assert.deepEqual(errors, ['the agent restarted before the post_start hooks had finished']);
  assert.equal((await converged(cluster, 'steady_app', 1))[0]?.task.id, steady?.task.id);
  assert.equal(await onWorker('exec', 'copy', 'cat', '/notes'), 'kept\n');
});

it("a running container follows a change of the host's resolver", async (t) => {
  await deploy(cluster, 'dns', { services: { app: { image: cluster.image, deploy: placed } } });
  const [task] = await converged(cluster, 'dns_app', 1);
  assert.ok(task);
  // The host's own loopback has a server that gives every name one address.
  const server = `const socket = require('dgram').createSocket('udp4').bind(53, '127.0.0.54');
    socket.on('message', (query, { port, address }) => {
      const answers = [{ type: 'A', name: 'pay.example.test', data: '192.0.2.7' }];
      const packet = require('${import.meta.dirname}/../../node_modules/dns-packet');
      socket.send(packet.encode({ ...packet.decode(query), type: 'response', answers }), port, address, () => process.exit());
    });`;
  const shell = (script: string, ...args: string[]) => onHost(cluster, on, ['sh', '-ec', script, ...args]);
  const original = await shell('cat /etc/resolv.conf');
  t.after(() => shell('printf %s "$0" >/etc/resolv.conf', original));
  await shell('timeout 120 "$0" -e "$1" >/dev/null 2>&1 &', process.execPath, server);
  await onWorker('run', '-d', '--name', 'on-host', '--network', 'host', cluster.image);
  await onWorker('run', '-d', '--name', 'edited', cluster.image);
  t.after(() => onWorker('rm', '-f', 'on-host', 'edited'));
  await onWorker('exec', 'edited', 'sh', '-c', 'echo search own.test >/etc/resolv.conf');
  await shell('printf "nameserver 127.0.0.54\\nsearch example.test\\n" >/etc/resolv.conf');
  await eventually('the container asks the new server', async () =>
    (await inTask(cluster, task, ['busybox', 'nslookup', '-type=a', 'pay.example.test.'])).includes('192.0.2.7'),
  );
  const resolvConf = (name: string): Promise<string> => onWorker('exec', name, 'cat', '/etc/resolv.conf');
  await eventually('the task has the new search domain', async () =>
    (await inTask(cluster, task, ['cat', '/etc/resolv.conf'])).includes('search example.test'),
  );
  await eventually("a container on the host's network has the new server", async () =>
    (await resolvConf('on-host')).includes('127.0.0.54'),
  );
  assert.equal(await resolvConf('edited'), 'search own.test\n');
});
