import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import { NetworkSync } from '../../../agent/worker/network-sync.ts';
import { startDispatcher, type Dispatcher } from '../../../manager/dispatcher/index.ts';
import { createMemoryStore, type Store } from '../../../manager/store/index.ts';
import { createLog, VirtualClock } from '../../../proto/base/index.ts';
import type { AgentMessage } from '../../../proto/gen/tallship/v1/AgentMessage.ts';
import type { FeedUpdate } from '../../../proto/gen/tallship/v1/FeedUpdate.ts';
import type { NetworkState } from '../../../proto/gen/tallship/v1/NetworkState.ts';
import { decodeFeedPage } from '../../../proto/rpc/feed-page.ts';
import { decode, encode, type CallContext } from '../../../proto/rpc/index.ts';
import { Pipe } from './pipe.ts';

const log = createLog({ component: 'test', level: 'fatal' });
const clock = new VirtualClock();
let store: Store;
let dispatcher: Dispatcher;

/** The agent's real NetworkSync on a session with the real dispatcher. */
class Host {
  /** Endpoint ids by network, as programmed. */
  readonly networks = new Map<string, string[]>();
  nodeIds: string[] = [];
  updates: FeedUpdate[] = [];
  /** The leader's writes wait for this. */
  drained: Promise<void> = Promise.resolve();
  readonly #context: CallContext;
  readonly #sync = new NetworkSync({
    network: {
      clusterNetworks: () => [],
      applyNodes: async (nodes) => void (this.nodeIds = nodes.map(({ nodeId }) => nodeId)),
      applyNetwork: async ({ id }, { endpoints, incremental, removedEndpointIds }) => {
        const kept = new Set(incremental ? this.networks.get(id) : []).difference(new Set(removedEndpointIds));
        this.networks.set(id, [...kept.union(new Set(endpoints.map((one) => one.id)))].toSorted());
      },
      removeNetwork: async (id) => void this.networks.delete(id),
      applyPublished: async () => undefined,
    },
    fetch: (networkId) => this.fetch(networkId),
    onApplied: () => undefined,
    clock,
    log,
  });

  constructor(nodeId: string) {
    const peer = { nodeId, role: 'worker', clusterId: 'c' } as const;
    this.#context = { peer, signal: new AbortController().signal, metadata: new Metadata(), address: '' };
  }

  async fetch(networkId: string): Promise<NetworkState> {
    return decode(
      'NetworkState',
      encode('NetworkState', await dispatcher.service.GetNetworkState({ networkId }, this.#context)),
    );
  }

  async connect(hasFeeds = true): Promise<this> {
    const up = new Pipe<AgentMessage>();
    const hello = { vtepAddress: '192.0.2.1', ...(hasFeeds && { feeds: { digests: this.#sync.digests() } }) };
    void up.write(decode('AgentMessage', encode('AgentMessage', { hello })));
    const write = async (message: object): Promise<void> => {
      const { assignments, heartbeat } = decode('ManagerMessage', encode('ManagerMessage', message));
      this.updates.push(...(assignments?.feeds ?? []));
      if (assignments !== undefined) this.#sync.apply(assignments);
      this.#sync.observe(heartbeat?.networks ?? []);
      await this.drained;
    };
    this.updates = [];
    dispatcher.service.Session({ write, [Symbol.asyncIterator]: () => up }, this.#context).catch(() => undefined);
    await clock.advance(20);
    return this;
  }

  /** The endpoints that this session has carried. */
  received(): string[] {
    return this.updates
      .flatMap(({ pages }) => pages)
      .flatMap((page) => decodeFeedPage(page).endpoints.map(({ id }) => id));
  }
}

function lead(): void {
  dispatcher = startDispatcher({ store, clock, log, busAddresses: () => [], isHostAlive: async () => false });
}

async function addEndpoints(networkId: string, ids: readonly string[]): Promise<void> {
  await store.update((tx) => ids.forEach((id) => tx.create('ENDPOINT', { id, networkId, nodeId: 'b' })));
  await clock.advance(20);
}

async function remove(kind: 'TASK' | 'NODE' | 'ENDPOINT', ids: readonly string[]): Promise<void> {
  await store.update((tx) => ids.forEach((id) => tx.remove(kind, id)));
  await clock.advance(20);
}

const randomIds = (length: number): string[] => Array.from({ length }, () => randomUUID()).toSorted();

describe('feeds', () => {
  beforeEach(async () => {
    store = createMemoryStore();
    await store.update((tx) => {
      for (const [nodeId, network, number] of [
        ['a', 'front', 1],
        ['b', 'back', 2],
      ] as const) {
        tx.create('NODE', { id: nodeId, network: { number } });
        tx.create('NETWORK', { id: network, spec: { name: network } });
        tx.create('TASK', {
          id: `task-${nodeId}`,
          nodeId,
          spec: { networks: [{ network }] },
          status: { state: 'RUNNING' },
        });
      }
    });
    lead();
  });
  afterEach(() => dispatcher.stop());

  for (const hasFeeds of [true, false]) {
    const worker = `a worker ${hasFeeds ? 'with' : 'without'} feeds`;

    it(`${worker} gets the endpoints of a network only while it has a task there`, async () => {
      const host = await new Host('a').connect(hasFeeds);
      const other = await new Host('b').connect();
      await addEndpoints('front', ['f1']);
      await addEndpoints('back', ['b1']);
      assert.deepEqual([...host.networks], [['front', ['f1']]]);
      await assert.rejects(host.fetch('back'), { code: 'forbidden' });
      await remove('TASK', ['task-a']);
      await addEndpoints('front', ['f2']);
      await assert.rejects(host.fetch('front'), { code: 'forbidden' });
      assert.deepEqual([...host.networks], []);
      assert.deepEqual([host.received(), other.received()], [hasFeeds ? ['f1'] : [], ['b1']]);
    });

    it(`${worker} follows nodes that join and leave`, async () => {
      const host = await new Host('a').connect(hasFeeds);
      await new Host('b').connect();
      assert.deepEqual(host.nodeIds, ['a', 'b']);
      await remove('NODE', ['b']);
      assert.deepEqual(host.nodeIds, ['a']);
    });
  }

  it('a new leader sends only what an agent lacks', async () => {
    const host = await new Host('a').connect();
    await addEndpoints('front', ['f2', 'f1']);
    await dispatcher.stop();
    lead();
    await addEndpoints('front', ['f3']);
    await host.connect();
    assert.deepEqual(host.received(), ['f3']);
    assert.deepEqual(host.networks.get('front'), ['f1', 'f2', 'f3']);
  });

  it('a change reaches every node of a large cluster in slices, and a new leader waits longer for them', async () => {
    const ids = randomIds(100);
    await store.update((tx) => {
      for (const nodeId of ids) {
        tx.create('NODE', { id: nodeId });
        tx.create('TASK', { nodeId, spec: { networks: [{ network: 'front' }] }, status: { state: 'RUNNING' } });
      }
    });
    const hosts: Host[] = [];
    for (const id of ids) hosts.push(await new Host(id).connect());
    const reached = (): number => hosts.filter((host) => host.received().includes('f1')).length;
    await addEndpoints('front', ['f1']);
    assert.ok(reached() > 0 && reached() < 50);
    await clock.advance(200);
    assert.equal(reached(), 100);
    await dispatcher.stop();
    lead();
    const down = (): number =>
      store
        .view()
        .list('NODE')
        .filter(({ status }) => status.state === 'DOWN').length;
    await clock.advance(8500);
    assert.equal(down(), 0);
    await hosts[0]?.connect();
    await clock.advance(2500);
    assert.equal(down(), 0, 'agents are still arriving');
    await clock.advance(1000);
    assert.equal(down(), 100);
  });

  it('a large change is applied whole, also when the session ends halfway', async () => {
    const host = await new Host('a').connect();
    host.drained = new Promise(() => undefined);
    const ids = randomIds(5000);
    await addEndpoints('front', ids);
    assert.equal(host.updates.at(-1)?.partial, true);
    assert.deepEqual(host.networks.get('front'), []);
    await remove('ENDPOINT', ids.slice(0, 1));
    host.drained = Promise.resolve();
    await host.connect();
    await clock.advance(100);
    assert.deepEqual(host.networks.get('front'), ids.slice(1));
  });

  it('an agent that falls behind the log gets the full state', async () => {
    const host = await new Host('a').connect();
    const { promise, resolve } = Promise.withResolvers<void>();
    host.drained = promise;
    await addEndpoints('front', ['f1']);
    const ids = randomIds(1100);
    await addEndpoints('front', ids);
    await remove('ENDPOINT', ['f1', ...ids]);
    await addEndpoints('front', ['f2']);
    resolve();
    await clock.advance(20);
    assert.deepEqual(host.networks.get('front'), ['f2']);
    assert.deepEqual(host.received(), ['f1', 'f2']);
  });
});
