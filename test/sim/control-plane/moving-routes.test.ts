import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ProxyFeed } from '../../../manager/dispatcher/proxy-feed.ts';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { chain, labels, service, Stack } from './stack.ts';

function site(name: string, image: string, domain: string, network = 'net'): ServiceSpecInput {
  const routing = { 'tallship.domain': domain, 'tallship.domain.port': '80' };
  return { ...service(name, image, { network }), labels: { ...labels, ...routing } };
}

function together(...services: ServiceSpecInput[]): DesiredStackInput {
  return { services, groups: [{ services: services.map(({ name = '' }) => name) }] };
}

/** Deploys `web` with `shop.test`. `seen` collects the images that get the requests of that domain from then on. */
async function start(t: TestContext): Promise<{ stack: Stack; seen: Set<string> }> {
  const stack = await Stack.start(t);
  await stack.mustDeploy(together(site('web', 'v1', 'shop.test')));
  const seen = new Set<string>();
  stack.onTick = () => {
    const view = stack.cluster.store.view();
    const { feed } = ProxyFeed.build(view);
    const backend = feed.list('ingressServices').find(({ routes }) => routes.some(({ host }) => host === 'shop.test'));
    const servers = feed.list('ingressServers').filter(({ serviceId }) => serviceId === backend?.id);
    seen.add(servers.map(({ id }) => view.get('TASK', id)?.spec.container.image).join());
  };
  return { stack, seen };
}

for (const image of ['v1', 'v2']) {
  test(`a route that moves to a new service always has a task, while its holder goes from v1 to ${image}`, async (t) => {
    const { stack, seen } = await start(t);
    await stack.mustDeploy(together(site('web', image, 'old.test'), site('next', 'v3', 'shop.test')));
    assert.deepEqual([...seen], ['v1', 'v3']);
  });
}

test('a route stays with its holder if the new service does not start', async (t) => {
  const { stack, seen } = await start(t);
  const { state } = await stack.deploy(together(site('web', 'v2', 'old.test'), site('next', 'bad', 'shop.test')));
  assert.deepEqual([state, [...seen]], ['DEPLOYMENT_FAILED', ['v1']]);
});

test('a holder that joins a network does not wait for the new service, which may need to reach it there', async (t) => {
  const { stack } = await start(t);
  const web = site('web', 'v2', 'old.test', 'back');
  const networks = [{ name: 'back', driver: 'overlay', labels }];
  await stack.deploy({ ...together(web, site('next', 'bad', 'shop.test')), networks });
  assert.ok(stack.specs().includes('web v2'));
});

test('a new service that depends on the holder of its route still starts after it', async (t) => {
  const { stack, seen } = await start(t);
  await stack.mustDeploy(chain(site('web', 'v2', 'old.test'), site('next', 'v3', 'shop.test')));
  assert.equal([...seen].at(-1), 'v3');
});
