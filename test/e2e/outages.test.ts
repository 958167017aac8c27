import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { down } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import {
  converged,
  deploy,
  eventually,
  killAgent,
  onHost,
  openOwnCluster,
  replicasOf,
  tsctl,
  type Cluster,
  type Replica,
} from './cluster.ts';

let cluster: Cluster;
const originals = new Map<string, Replica>();

const onWorker = (script: string): Promise<string> => onHost(cluster, 'h2', ['sh', '-c', script]);

async function remember(service: string): Promise<void> {
  for (const replica of await converged(cluster, service, 1)) originals.set(service, replica);
}

async function isAlive(service: string): Promise<boolean> {
  return (await onWorker(`if [ -d /proc/${originals.get(service)?.task.status.pid} ]; then echo yes; fi`)) !== '';
}

before(async () => {
  cluster = await openOwnCluster('outages', { hostCount: 2, managerCount: 1 });
  const { image } = cluster;
  await pushImage(cluster.lab, { name: 'test/box:1', programs: [], command: ['busybox', 'sleep', '3600'] });
  await tsctl(cluster, ['node', 'update', '--availability', 'pause', 'h1']);
  await tsctl(cluster, ['cluster', 'update', '--fence-lease', '10m']);
  const services = {
    db: { image, volumes: ['data:/data'] },
    fenced: { image, deploy: { labels: { 'tallship.outage-policy': 'fence' } } },
  };
  await deploy(cluster, 'app', { services, volumes: { data: {} } });
  await Promise.all(['app_db', 'app_fenced'].map(remember));
});
after(async () => {
  if (process.env['TALLSHIP_TEST_KEEP'] === undefined) await down(cluster.lab);
});

test('a restarted agent goes on renewing a lease', async () => {
  const deadline = async (): Promise<number> =>
    Number(await onWorker(`cat /run/tallship/leases/${originals.get('app_fenced')?.task.id}`));
  await killAgent(cluster, 'h2');
  const first = await deadline();
  await eventually('the lease is extended', async () => (await deadline()) > first);
  assert.ok(await isAlive('app_fenced'));
});

test('a hung agent loses only the task whose lease expires', async () => {
  await tsctl(cluster, ['cluster', 'update', '--fence-lease', '10s']);
  await tsctl(cluster, ['service', 'create', '-d', '--name', 'short', '--outage-policy', 'fence', cluster.image]);
  await remember('short');
  await tsctl(cluster, ['node', 'update', '--availability', 'active', 'h1']);
  assert.ok(await isAlive('short'));

  await onWorker('kill -STOP "$(cat /run/lab/agent.pid)"');
  await eventually('a replacement runs', async () => (await replicasOf(cluster, 'short'))[0]?.host === 'h1');
  assert.equal(await isAlive('short'), false);
  const waiting = /app_data is on h2, which is down; its host still answers, so restart its agent with `tsctl [^`]+`$/m;
  await eventually('the task says how to bring h2 back', async () =>
    waiting.test(await tsctl(cluster, ['service', 'ps', 'app_db'])),
  );
  assert.match(await tsctl(cluster, ['service', 'ls']), /app_db +replicated +0\/1/);

  await onWorker('kill -CONT "$(cat /run/lab/agent.pid)"');
  for (const service of ['app_db', 'app_fenced']) {
    const [replica] = await converged(cluster, service, 1);
    assert.equal(replica?.task.id, originals.get(service)?.task.id);
    assert.ok(await isAlive(service));
  }
});
