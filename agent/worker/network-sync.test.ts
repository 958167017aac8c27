import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createLog, VirtualClock } from '../../proto/base/index.ts';
import type { AssignmentsInput } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { FeedPageInput } from '../../proto/gen/tallship/v1/FeedPage.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { encodeFeedPage } from '../../proto/rpc/feed-page.ts';
import { AppError, decode, encode } from '../../proto/rpc/index.ts';
import { NetworkSync, type ClusterNetwork } from './network-sync.ts';

/** Returns the function by which the leader assigns, which returns the `NetworkSync`. */
function begin(
  t: TestContext,
  network: Partial<ClusterNetwork>,
  fetch: (networkId: string) => Promise<NetworkState>,
  clock: VirtualClock = new VirtualClock(),
): (assignments: AssignmentsInput) => NetworkSync {
  const sync = new NetworkSync({
    network: {
      clusterNetworks: () => [],
      applyNodes: async () => undefined,
      applyNetwork: async () => undefined,
      removeNetwork: async () => undefined,
      applyPublished: async () => undefined,
      ...network,
    },
    fetch,
    clock,
    onApplied: () => undefined,
    log: createLog({ component: 'test', level: 'silent' }),
  });
  t.after(() => sync.stop());
  return (assignments) => {
    sync.apply(decode('Assignments', encode('Assignments', assignments)));
    return sync;
  };
}

const firstState = (networkId: string): NetworkState =>
  decode('NetworkState', encode('NetworkState', { networkId, version: 1 }));

it('programs the next changes after a network went that never came into the kernel', async (t) => {
  const { promise: published, resolve } = Promise.withResolvers<void>();
  const removeNetwork = async (id: string): Promise<void> => {
    throw new AppError('notFound', `network ${id} not found`);
  };
  const assign = begin(t, { removeNetwork, applyPublished: async () => resolve() }, async () => {
    throw new AppError('forbidden', 'no task of this node is in the network');
  });
  assign({ networks: [{ id: 'front' }] });
  assign({ removedNetworkIds: ['front'] });
  assign({ published: { version: 1 } });
  await published;
});

it('removes what went from the node while no agent ran there', async (t) => {
  const { promise: removed, resolve } = Promise.withResolvers<string>();
  const clusterNetworks = (): string[] => ['front', 'back'];
  const assign = begin(t, { clusterNetworks, removeNetwork: async (id) => resolve(id) }, async (id) => firstState(id));
  assign({ complete: true, networks: [{ id: 'front' }] });
  assert.equal(await removed, 'back');
});

it('does not bring back a network that went while its state was asked for', async (t) => {
  const answer = Promise.withResolvers<NetworkState>();
  const removed = Promise.withResolvers<void>();
  const applied: string[] = [];
  const applyNetwork: ClusterNetwork['applyNetwork'] = async ({ id }) => void applied.push(id);
  const assign = begin(t, { applyNetwork, removeNetwork: async () => removed.resolve() }, () => answer.promise);
  assign({ networks: [{ id: 'front' }] });
  assign({ removedNetworkIds: ['front'] });
  await removed.promise;
  answer.resolve(firstState('front'));
  await setImmediate();
  assert.deepEqual(applied, []);
});

it('retries a node list that failed, and holds back the published ports until it is applied', async (t) => {
  const clock = new VirtualClock();
  const calls: string[] = [];
  const applyNodes = async (): Promise<void> => {
    if (calls.push('nodes') < 3) throw new AppError('internal', 'no buffer space');
  };
  const applyPublished = async (): Promise<void> => void calls.push('published');
  const assign = begin(t, { applyNodes, applyPublished }, async (id) => firstState(id), clock);
  assign({ complete: true, published: { version: 1 } });
  for (let turn = 0; turn < 5; turn++) {
    await setImmediate();
    await clock.advance(1000);
  }
  assert.deepEqual(calls, ['nodes', 'nodes', 'nodes', 'published']);
});

it('tells a waiting task each cause that keeps its networks out of the kernel, until there is none', async (t) => {
  const clock = new VirtualClock();
  const errors = new Map([
    ['front', 'no buffer space'],
    ['back', 'its subnet overlaps another'],
  ]);
  const applyNetwork: ClusterNetwork['applyNetwork'] = async ({ id }) => {
    if (errors.has(id)) throw new Error(errors.get(id));
  };
  const assign = begin(t, { applyNetwork }, async (id) => firstState(id), clock);
  const sync = assign({ complete: true, networks: [...errors.keys()].map((id) => ({ id, spec: { name: id } })) });
  await setImmediate();
  const told: (string | undefined)[] = [];
  const ready = sync.ready([...errors.keys()], (one) => told.push(one && `${one.network}: ${one.error}`), t.signal);
  for (const change of [
    () => errors.set('front', 'no such device'),
    () => errors.delete('front'),
    () => errors.clear(),
  ]) {
    change();
    await clock.advance(10_000);
    await setImmediate();
  }
  await ready;
  assert.deepEqual(told, [
    'front: no buffer space',
    'front: no such device',
    'back: its subnet overlaps another',
    undefined,
  ]);
});

const endpoint = (id: number, ready = true) => ({
  id: `${id}`,
  serviceId: 'web',
  ready,
  names: ready ? ['slot', 'short-id'] : ['slot'],
});

/** Streams a service of 20 tasks, of which `readyCount` are ready. `applied` lists the versions after the first that reach the kernel. */
async function beginScaleUp(t: TestContext, readyCount: number) {
  const clock = new VirtualClock();
  const applied: number[] = [];
  const assign = begin(
    t,
    { applyNetwork: async (_, state) => void applied.push(state.version) },
    async (id) => firstState(id),
    clock,
  );
  let version = 0;
  const send = async (page: FeedPageInput, rest: AssignmentsInput = {}): Promise<void> => {
    assign({ ...rest, feeds: [{ feed: 'front', version: ++version, digest: version, pages: [encodeFeedPage(page)] }] });
    await setImmediate();
  };
  const endpoints = Array.from({ length: 20 }, (_, id) => endpoint(id, id < readyCount));
  await send({ endpoints }, { complete: true, networks: [{ id: 'front' }] });
  applied.length = 0;
  return { clock, applied, send };
}

it('programs the new backends of a large scale-up together, and a single one at once', async (t) => {
  const { clock, applied, send } = await beginScaleUp(t, 10);
  await send({ endpoints: [endpoint(10)] });
  await send({ readyIds: ['11'] });
  assert.deepEqual(applied, []);
  await clock.advance(2000);
  await setImmediate();
  assert.deepEqual(applied, [3]);
  await clock.advance(2000);
  await send({ readyIds: ['12'] });
  assert.deepEqual(applied, [3, 4]);
});

it('does not delay the first and the last backends of a scale-up', async (t) => {
  for (const readyCount of [0, 7, 16, 19]) {
    const { applied, send } = await beginScaleUp(t, readyCount);
    await send({ endpoints: [endpoint(19)] });
    assert.deepEqual(applied, [2]);
  }
});

it('does not delay any other change during a scale-up', async (t) => {
  const changes: FeedPageInput[] = [
    { removedIds: ['0'] },
    { services: [{ id: 'web' }] },
    { endpoints: [{ ...endpoint(0), ready: false }] },
    { endpoints: [endpoint(20, false)] },
    { endpoints: [{ ...endpoint(11), nodeId: 'other' }] },
    { endpoints: [{ ...endpoint(11), policy: {} }] },
    { endpoints: [{ ...endpoint(11), names: [] }] },
  ];
  for (const change of changes) {
    const { applied, send } = await beginScaleUp(t, 10);
    await send({ readyIds: ['10'] });
    await send(change);
    assert.deepEqual(applied, [3]);
  }
});

it('does not take stopping or unhealthy tasks for a scale-up', async (t) => {
  const { applied, send } = await beginScaleUp(t, 19);
  await send({ endpoints: [0, 1, 2, 3, 4].map((id) => endpoint(id, false)) });
  await send({ endpoints: [endpoint(19)] });
  await send({ endpoints: [endpoint(0)] });
  assert.deepEqual(applied, [2, 3, 4]);
});

it('counts a task that has become healthy again as serving', async (t) => {
  const { applied, send } = await beginScaleUp(t, 8);
  await send({ endpoints: [endpoint(0, false)] });
  await send({ endpoints: [endpoint(0)] });
  await send({ endpoints: [endpoint(8)] });
  assert.deepEqual(applied, [2, 3]);
});
