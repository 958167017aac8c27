import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { closeCluster, deploy, eventually, listTasks, onHost, openCluster, tsctl, type Cluster } from './cluster.ts';

let cluster: Cluster;

before(async () => void (cluster = await openCluster()));
after(async () => {
  await tsctl(cluster, ['stack', 'rm', 'health', 'causes']);
  await closeCluster(cluster);
});

it('unhealthy tasks get traffic by port and by name until one is healthy', async () => {
  const web = {
    image: cluster.image,
    command: [
      'sh',
      '-c',
      'mkdir /site; echo $$SLOT >/site/index.html; trap exit TERM; busybox httpd -f -h /site & wait $$!',
    ],
    environment: { SLOT: '{{.Task.Slot}}' },
    ports: ['8470:80'],
    healthcheck: { test: 'test -e /ready', interval: '500ms', retries: 1 },
    // Two of them share a node.
    deploy: { replicas: cluster.hosts.length + 1 },
  };
  const client = { image: cluster.image, healthcheck: { test: ['CMD', 'absent'], interval: '1s', retries: 1 } };
  await assert.rejects(
    deploy(cluster, 'health', { services: { web, client } }),
    /absent.*not found.*\nfix the image or its health check in the project, and deploy/,
  );
  const tasks = async () => (await listTasks(cluster)).filter(({ serviceName }) => serviceName === 'health_web');
  await eventually('all fail their check', async () =>
    (await tasks()).every(({ status }) => status.checkFailure === 'CHECK_FAILS'),
  );
  const byName = async () => (await tsctl(cluster, ['task', 'exec', 'health_client', 'wget', '-qO-', 'web'])).trim();
  const slotsByPort = async (host: string) => {
    const script = 'for i in 1 2 3 4 5 6 7 8; do curl -s -m 5 127.0.0.1:8470 || echo refused; done';
    return [...new Set((await onHost(cluster, host, ['sh', '-c', script])).trim().split('\n'))].join();
  };
  for (const host of cluster.hosts) assert.match(await slotsByPort(host), /^[\d,]+$/);
  assert.match(await byName(), /^\d$/);

  const all = await tasks();
  const slot = String(
    (all.find((one) => all.some((other) => other !== one && other.nodeId === one.nodeId)) ?? all[0])?.slot,
  );
  await tsctl(cluster, ['task', 'exec', `health_web.${slot}`, 'touch', '/ready']);
  for (const host of cluster.hosts)
    await eventually(`${host} sends to the healthy task alone`, async () => (await slotsByPort(host)) === slot);
  assert.equal(await byName(), slot);
  assert.equal((await tasks()).length, all.length);
});

it('a deploy does not wait for a long interval, and names a lack of memory', async () => {
  const app = { image: cluster.image, healthcheck: { test: 'true', interval: '15m' } };
  const hog = {
    image: cluster.image,
    command: ['sh', '-c', 'busybox tail /dev/zero; exit 3'],
    mem_limit: '16m',
    memswap_limit: '16m',
    restart: 'no',
    depends_on: { app: { condition: 'service_healthy' } },
  };
  await assert.rejects(
    deploy(cluster, 'causes', { services: { app, hog } }),
    /out of memory \(limit 16 MiB\).*exit \(3\)/,
  );
});
