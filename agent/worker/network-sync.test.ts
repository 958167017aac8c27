import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createLog, VirtualClock } from '../../proto/base/index.ts';
import type { AssignmentsInput } from '../../proto/gen/tallship/v1/Assignments.ts';
import type { NetworkState } from '../../proto/gen/tallship/v1/NetworkState.ts';
import { AppError, decode, encode } from '../../proto/rpc/index.ts';
import { NetworkSync, type ClusterNetwork } from './network-sync.ts';

/** Gives the function by which the leader assigns. */
function begin(
  t: TestContext,
  network: Partial<ClusterNetwork>,
  fetch: (networkId: string) => Promise<NetworkState>,
  clock: VirtualClock = new VirtualClock(),
): (assignments: AssignmentsInput) => void {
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
  return (assignments) => sync.apply(decode('Assignments', encode('Assignments', assignments)));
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
