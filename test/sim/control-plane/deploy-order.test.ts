import assert from 'node:assert/strict';
import { test } from 'node:test';
import { labelsOfVolume } from '../../../manager/volumes/settings/index.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { chain, labels, service, Stack } from './stack.ts';

const failover = { 'tallship.copies': '2', 'tallship.failover': 'auto' };
const waiting = { labels: { ...labels, 'tallship.outage-policy': 'wait' } };

function mounting(name: string, image: string, volumeLabels: object, more: ServiceSpecInput = {}): ServiceSpecInput {
  const target = image === 'postgres' ? '/var/lib/postgresql/data' : '/data';
  const mounts = [{ type: 'VOLUME' as const, source: 'data', target, volumeLabels: { ...labels, ...volumeLabels } }];
  return { ...service(name, image), task: { container: { image, mounts } }, ...more };
}

function labelsIn({ cluster }: Stack): object {
  return { ...labelsOfVolume(cluster.store.view(), 'data') };
}

test('a database passes to a service whose turn comes before that of its server, and back', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(mounting('old', 'postgres', {})));
  stack.onTick = () => assert.ok(stack.running().length <= 1);
  stack.replaceLeaderAtEachStep();
  await stack.mustDeploy(chain(mounting('new', 'postgres', {}), mounting('old', 'postgres', {}, { replicas: 0 })));
  assert.deepEqual(stack.running(), ['new']);
  assert.equal((await stack.ended(await stack.submit({ rollbackTo: 1 }))).state, 'DEPLOYMENT_SUCCEEDED');
  assert.deepEqual(stack.running(), ['old']);
});

test('a sidecar becomes the server in place of a pruned one', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(mounting('old', 'postgres', {}), mounting('new', 'sidecar', {})));
  await stack.mustDeploy({ ...chain(mounting('new', 'postgres', {})), prune: true });
  assert.deepEqual([stack.specs(), stack.running()], [['new postgres'], ['new']]);
});

test('a service that only shares files is not stopped for one whose turn comes first', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(chain(mounting('b', 'v1', {})));
  stack.onTick = () => assert.ok(stack.running().includes('b'));
  assert.equal((await stack.deploy(chain(mounting('a', 'bad', {}), service('b', 'v1')))).state, 'DEPLOYMENT_FAILED');
});

test('a fixed address passes to a dependency of its holder', async (t) => {
  const stack = await Stack.start(t);
  const networks = [
    { name: 'lan', driver: 'overlay', labels, subnets: [{ cidr: '10.77.0.0/24', range: '10.77.0.128/25' }] },
  ];
  const at = (name: string, ipv4: string): ServiceSpecInput => {
    const spec = service(name, 'v1');
    return { ...spec, task: { ...spec.task, networks: [{ network: 'lan', ipv4 }] } };
  };
  await stack.mustDeploy({ ...chain(at('b', '10.77.0.53')), networks });
  await stack.mustDeploy({ ...chain(at('a', '10.77.0.53'), at('b', '10.77.0.54')), networks });
  assert.deepEqual(stack.running(), ['a', 'b']);
});

test('a volume gets labels that only a later step, or the prune, makes valid', async (t) => {
  const stack = await Stack.start(t);
  await stack.mustDeploy(
    chain(mounting('a', 'v1', {}), mounting('b', 'v1', {}, waiting), mounting('c', 'v1', {}, waiting)),
  );
  const labelled = [mounting('a', 'v1', failover), mounting('b', 'v1', failover)];
  await assert.rejects(stack.submit({ desired: chain(...labelled) }), /outage-policy=wait on service c/);
  assert.deepEqual(labelsIn(stack), {});
  stack.replaceLeaderAtEachStep();
  await stack.mustDeploy({ ...chain(...labelled), prune: true });
  assert.deepEqual([labelsIn(stack), stack.running()], [failover, ['a', 'b']]);
});

test('a rollback restores labels that a service rules out which it removes last', async (t) => {
  const stack = await Stack.start(t);
  const ported = { ports: [{ publishedPort: 80, targetPort: 80 }] };
  await stack.mustDeploy(chain(mounting('a', 'v1', failover)));
  await stack.mustDeploy(chain(mounting('a', 'v2', {}, ported), mounting('b', 'v1', {}, waiting)));
  await stack.submit({ rollbackTo: 1 });
  const { steps = [] } = { ...stack.cluster.store.view().get('DEPLOYMENT', 's/3') };
  assert.equal(steps.filter(({ action }) => action === 'STEP_RESTORE').length, 2);
  assert.equal((await stack.ended(3)).state, 'DEPLOYMENT_SUCCEEDED');
  assert.deepEqual([labelsIn(stack), stack.specs()], [failover, ['a v1']]);
});
