import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { runAtOnce } from '../../../proto/base/sliced-work.ts';
import type { NetworkEndpoint } from '../../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { decodeFeedPage } from '../../../proto/rpc/feed-page.ts';
import { createMemoryStore, type Transaction } from '../../store/index.ts';
import { AffectedObjects } from '../affected-objects.ts';
import type { Page } from './feed.ts';
import { NetworkStateCache } from './network-state-cache.ts';
import { IngressState } from '../routes/ingress-state.ts';

type Known = Map<string, { id: string }>;

/** What an agent has that follows the increments. */
function follow(known: Known, page: Page): void {
  const change = decodeFeedPage(page(), known as Map<string, NetworkEndpoint>);
  for (const item of [...change.endpoints, ...change.services]) known.set(item.id, item);
  for (const id of change.removedIds) known.delete(id);
}

const byId = (a: { id: string }, b: { id: string }): number => a.id.localeCompare(b.id);

const ids = ['1', '2', '3'];
const steps: Readonly<Record<string, (tx: Transaction, id: string) => void>> = {
  create(tx, id) {
    if (tx.get('TASK', `t${id}`) !== undefined) return;
    tx.create('TASK', {
      id: `t${id}`,
      nodeId: 'n',
      endpointIds: [`e${id}`],
      serviceId: 's',
      serviceName: 'web',
      slot: 1,
    });
    if (tx.get('ENDPOINT', `e${id}`) === undefined) {
      tx.create('ENDPOINT', { id: `e${id}`, networkId: 'net', taskId: `t${id}`, nodeId: 'n', ipv4: `10.0.0.${id}` });
    }
  },
  run(tx, id) {
    const task = tx.get('TASK', `t${id}`);
    if (task !== undefined) tx.patch('TASK', task.id, { status: { ...task.status, state: 'RUNNING', healthy: true } });
  },
  stop: (tx, id) => void tx.patch('TASK', `t${id}`, { desiredState: 'SHUTDOWN' }),
  release: (tx, id) => void tx.patch('ENDPOINT', `e${id}`, { released: true }),
  free: (tx, id) => void (tx.remove('ENDPOINT', `e${id}`), tx.remove('TASK', `t${id}`)),
  silence(tx) {
    const node = tx.get('NODE', 'n');
    const state = node?.status.state === 'DOWN' ? 'READY' : 'DOWN';
    if (node !== undefined) tx.patch('NODE', 'n', { status: { ...node.status, state } });
  },
  address(tx, id) {
    tx.patch('SERVICE', 's', { virtualAddresses: [{ networkId: 'net', ipv4: `10.0.0.10${id}`, ipv6: '' }] });
  },
};

describe('NetworkStateCache', () => {
  const specOf = (replicas: number, labels: Record<string, string> = { 'tallship.behavior': 'compose' }) => ({
    name: 'shop_api',
    labels,
    replicas,
    task: {
      container: { hostname: 'backend', labels: { 'com.docker.stack.namespace': 'shop' } },
      networks: [{ network: 'net', aliases: ['api'] }],
    },
  });

  it('names the container only of a Compose service with one replica', async () => {
    const described = async (spec: ReturnType<typeof specOf>): Promise<unknown[]> => {
      const store = createMemoryStore();
      await store.update((tx) => {
        tx.create('NETWORK', { id: 'net' });
        tx.create('SERVICE', { id: 's', spec });
      });
      const service = runAtOnce(NetworkStateCache.build(store.view())).feed('net')?.get('services', 's');
      return [service?.stack, service?.compose?.containerName, service?.aliases];
    };
    assert.deepEqual(await described(specOf(1)), ['shop', 'shop-api-1', ['api', 'backend', 'shop-api-1']]);
    assert.deepEqual(await described(specOf(2)), ['shop', '', ['api', 'backend']]);
    assert.deepEqual(await described(specOf(1, {})), ['shop', undefined, ['api', 'backend']]);
    const oneOff = specOf(1, { 'tallship.behavior': 'compose', 'tallship.one-off': 'shop' });
    assert.deepEqual(await described(oneOff), ['shop', '', ['api']]);
  });

  it("names a replica's endpoint by its own hostname before it has started", async () => {
    const hostnamesOf = async (hostname: string, labels = specOf(1).labels): Promise<unknown> => {
      const store = createMemoryStore();
      await store.update((tx) => {
        tx.create('NETWORK', { id: 'net' });
        tx.create('NODE', { id: 'n', description: { hostname: 'h1' } });
        const spec = { container: { hostname, domainname: 'lan' } };
        tx.create('TASK', { id: 't', serviceName: 'db', slot: 2, nodeId: 'n', labels, spec, defaultHostname: 'c0' });
        tx.create('ENDPOINT', { id: 'e', networkId: 'net', taskId: 't', nodeId: 'n' });
      });
      return runAtOnce(NetworkStateCache.build(store.view())).feed('net')?.get('endpoints', 'e')?.names.slice(2);
    };
    assert.deepEqual(await hostnamesOf(''), ['c0', 'c0.lan']);
    assert.deepEqual(await hostnamesOf('{{.Node.Hostname}}-{{.Task.Slot}}'), ['h1-2', 'h1-2.lan']);
    assert.deepEqual(await hostnamesOf('fixed'), []);
    assert.deepEqual(await hostnamesOf('db-{{.Task.Slot}}', {}), []);
    assert.deepEqual(await hostnamesOf('db-{{.Task.Slot}}', { ...specOf(1).labels, 'tallship.one-off': 'shop' }), []);
  });

  it('reserves the names of a service until its deployment creates it', async () => {
    const store = createMemoryStore();
    await store.update((tx) => tx.create('NETWORK', { id: 'net' }));
    const watcher = store.watch();
    const cache = runAtOnce(NetworkStateCache.build(store.view()));
    const listedAfter = async (change: (tx: Transaction) => unknown): Promise<unknown> => {
      await store.update(change);
      const touched = new AffectedObjects();
      for (const event of (await watcher.next()).value?.events ?? []) touched.note(event, store.view(), cache);
      touched.update(store.view(), cache, new IngressState());
      const listed = cache.feed('net')?.list('services');
      assert.deepEqual(runAtOnce(NetworkStateCache.build(store.view())).feed('net')?.list('services'), listed);
      return listed?.map(({ id, stack, aliases }) => [id === 's', stack, aliases]);
    };
    const deployment = { id: 'd', status: { stack: 'shop' }, steps: [{ services: [specOf(2)] }] };
    assert.deepEqual(await listedAfter((tx) => tx.create('DEPLOYMENT', deployment)), [
      [false, 'shop', ['api', 'backend']],
    ]);
    const created = await listedAfter((tx) => {
      tx.create('SERVICE', { id: 's', spec: specOf(2) });
      tx.patch('DEPLOYMENT', 'd', { steps: [] });
    });
    assert.deepEqual(created, [[true, 'shop', ['api', 'backend']]]);
    watcher.close();
  });

  it('marks a task as written off only while its node is down and it cannot return', async () => {
    const store = createMemoryStore();
    await store.update((tx) => {
      tx.create('NETWORK', { id: 'net' });
      tx.create('NODE', { id: 'n', status: { state: 'READY' }, network: { number: 1, vtepAddress: '192.0.2.1' } });
      for (const step of ['create', 'run']) steps[step]?.(tx, '1');
    });
    const watcher = store.watch();
    const cache = runAtOnce(NetworkStateCache.build(store.view()));
    const ingress = runAtOnce(IngressState.build(store.view()));
    const sentAfter = async (change: (tx: Transaction) => unknown): Promise<unknown> => {
      await store.update(change);
      const touched = new AffectedObjects();
      for (const event of (await watcher.next()).value?.events ?? []) touched.note(event, store.view(), cache);
      touched.update(store.view(), cache, ingress);
      return [ingress.nodes.get('nodes', 'n')?.down, cache.feed('net')?.get('endpoints', 'e1')?.writtenOff];
    };
    const toggleNode = (tx: Transaction): unknown => steps['silence']?.(tx, '1');
    const evict = (tx: Transaction): unknown => tx.patch('TASK', 't1', { desiredState: 'SHUTDOWN', evictedAtMs: 1 });
    const writeOff = (tx: Transaction): unknown => {
      const { evictedAtMs: _, ...task } = tx.get('TASK', 't1') ?? assert.fail();
      return tx.update('TASK', task);
    };
    assert.deepEqual(await sentAfter(toggleNode), [true, undefined]);
    assert.deepEqual(await sentAfter(evict), [true, undefined]);
    assert.deepEqual(await sentAfter(writeOff), [true, true]);
    assert.deepEqual(await sentAfter(toggleNode), [undefined, undefined]);
    watcher.close();
  });

  it('gives increments that add up to the state, whatever happens', async () => {
    const step = fc.tuple(fc.constantFrom(...Object.keys(steps)), fc.constantFrom(...ids));
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), async (plan) => {
        const store = createMemoryStore();
        await store.update((tx) => {
          tx.create('NETWORK', { id: 'net' });
          tx.create('NODE', { id: 'n', status: { state: 'READY' } });
          tx.create('SERVICE', { id: 's', spec: { name: 'web', task: { networks: [{ network: 'net' }] } } });
        });
        const watcher = store.watch();
        const cache = runAtOnce(NetworkStateCache.build(store.view()));
        const feed = cache.feed('net');
        assert.ok(feed);
        const known: Known = new Map(feed.list('services').map((service) => [service.id, service]));
        for (const [name, id] of plan) {
          const before = store.view().version;
          await store.update((tx) => steps[name]?.(tx, id));
          if (store.view().version === before) continue;
          const { value: batch } = await watcher.next();
          const touched = new AffectedObjects();
          for (const event of batch?.events ?? []) touched.note(event, store.view(), cache);
          const changed = touched.update(store.view(), cache, new IngressState());
          const { digest } = feed.sealed;
          for (const one of changed) one.seal();
          for (const page of feed.pagesSince(digest).pages) follow(known, page);
          const rebuilt = runAtOnce(NetworkStateCache.build(store.view())).feed('net');
          assert.ok(rebuilt);
          assert.deepEqual(
            [...known.values()].toSorted(byId),
            [...rebuilt.list('endpoints'), ...rebuilt.list('services')].toSorted(byId),
          );
          assert.equal(rebuilt.sealed.digest, feed.sealed.digest);
          if (name === 'release' && store.view().get('ENDPOINT', `e${id}`) !== undefined) {
            assert.ok(changed.includes(feed), 'hosts can acknowledge that the address was given back');
          }
        }
        watcher.close();
      }),
      { numRuns: 100, seed: 1 },
    );
  });
});
