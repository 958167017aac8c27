import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { runOrThrow } from '../../host/index.ts';
import { readBalancer } from '../balancer/balancer-rules.ts';
import { ingressState } from './host-plan.ts';
import type { Cluster } from './host-plan.ts';
import { applyIncrement, planHostPeers, planOverlayPeers } from './increments.ts';
import { clusterNames } from '../names/names.ts';
import { NetworkIndex } from '../network-index.ts';
import { overlayState } from './overlay-plan.ts';
import { planNamespace } from './plan.ts';
import type { NetworkRecord } from '../records.ts';
import { TestLab, ask, eventually } from '../testing/lab.ts';
import { containerOf, endpointOf, nodeOf, overlay, range, serviceOf, stateOf } from '../testing/large-cluster.ts';

const network: NetworkRecord = {
  ...overlay,
  ...overlay.spec,
  driver: 'overlay',
  scope: 'cluster',
  options: {},
  device: '',
  mtu: 0,
  encrypted: true,
  singleInterface: true,
};
const small = fc.integer({ min: 1, max: 4 });
const few = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 3 });
const anyEndpoint = fc
  .record({ id: small, node: small, service: small, v4: small, v6: small, ready: fc.boolean(), starting: fc.boolean() })
  .map(({ id, v4, v6, ready, starting, ...place }) => ({
    ...endpointOf(id, place),
    ipv4: `10.17.0.${v4}`,
    ipv6: `fd01::${v6}`,
    names: [`task${v4}`],
    ready,
    starting,
  }));
const anyChange = fc.record({
  endpoints: few(anyEndpoint),
  services: few(small.map(serviceOf)),
  removedEndpointIds: few(small.map((id) => `e${id}`)),
  removedServiceIds: few(small.map((id) => `s${id}`)),
  toggledNode: fc.integer({ min: 2, max: 4 }),
});

function assertSameItems(actual: readonly unknown[], expected: readonly unknown[]): void {
  const sorted = (items: readonly unknown[]): string[] => items.map((item) => JSON.stringify(item)).sort();
  assert.deepEqual(sorted(actual), sorted(expected));
}

function answersOf(index: NetworkIndex): unknown[] {
  const names = range(4).flatMap((n) => [`task${n}`, `alias${n}`, `service${n}`, `tasks.service${n}`]);
  return names.map((name) => clusterNames(index).answers.get(name)?.ipv4.toSorted());
}

test('increments give the same steps, backends and names as planning from scratch', async () => {
  const property = fc.property(fc.array(anyChange, { minLength: 8, maxLength: 15 }), (changes) => {
    const index = new NetworkIndex(network.id);
    const rebuilt = (): NetworkIndex => new NetworkIndex(network.id, index.toState());
    let before: Cluster = {
      self: nodeOf(1),
      peers: [],
      published: [],
      states: new Map([[network.id, index]]),
      underlayMtu: 1500,
      localVtep: '',
    };
    const host = { networks: [], sandboxes: [], uplinkMtu: 1500, hasIpv6: true, adoptedMacs: new Map() };
    const wholeState = (cluster: Cluster) =>
      overlayState(network, { ...host, cluster: { ...cluster, states: new Map([[network.id, rebuilt()]]) } });
    for (const { toggledNode, ...change } of changes) {
      const first = wholeState(before);
      const steps = applyIncrement(network, index, before, stateOf({ ...change, incremental: true }));
      const second = wholeState(before);
      assertSameItems(steps, planNamespace(second, first));
      assertSameItems(index.balances(), rebuilt().balances());
      assert.deepEqual(answersOf(index), answersOf(rebuilt()));

      const node = nodeOf(toggledNode);
      const others = before.peers.filter(({ nodeId }) => nodeId !== node.nodeId);
      const after = { ...before, peers: others.length < before.peers.length ? others : [...others, node] };
      const peerChange = { before, after, nodeIds: [node.nodeId] };
      assertSameItems(planOverlayPeers(network, peerChange), planNamespace(wholeState(after), second));
      assertSameItems(planHostPeers(peerChange), planNamespace(ingressState(after), ingressState(before)));
      before = after;
    }
  });
  await fc.assert(property, { seed: 1 });
});

// Needs root.
test('increments leave the kernel as a restarted agent programs it from scratch', async (t) => {
  const lab = new TestLab();
  t.after(() => lab.stop());
  await lab.start(2);
  const [host = assert.fail(), peer = assert.fail()] = lab.hosts;
  const nodes = [nodeOf(1), nodeOf(2, peer.address), ...range(40, 3).map((number) => nodeOf(number))];
  const [client, server] = [endpointOf(1, { node: 1, service: 2 }), endpointOf(2, { node: 2, service: 2 })];
  for (const each of lab.hosts) {
    await each.call('applyNodes', nodes.slice(0, 2));
    await each.call('applyNetwork', overlay, stateOf({ endpoints: [client, server], services: [serviceOf(1)] }));
  }
  const box = (await host.call('setUp', containerOf(client))).namespacePath;
  await lab.serve((await peer.call('setUp', containerOf(server))).namespacePath, 80, 'server');
  for (const count of [20, 42, 40, 41]) await host.call('applyNodes', nodes.slice(0, count));

  // Across the sizes at which a service changes its kind of map and its range of slots, in both directions.
  let previous: number[] = [];
  for (const numbers of [
    range(60, 10),
    range(70, 10),
    range(68, 15),
    range(5, 20),
    range(80, 10),
    range(129, 10),
    range(128, 10),
    range(81, 11),
  ]) {
    const all = numbers.map((number) => endpointOf(number, { node: 3, service: 1 }));
    const endpoints = all.filter(({ id }) => !previous.includes(Number(id.slice(1))));
    const removedEndpointIds = previous.filter((number) => !numbers.includes(number)).map((number) => `e${number}`);
    await host.call('applyNetwork', overlay, stateOf({ incremental: true, endpoints, removedEndpointIds }));
    assertSameItems(
      (await readBalancer(box))[0]?.targets ?? [],
      all.map(({ ipv4 }) => ipv4),
    );
    const { stdout } = await runOrThrow('nft', ['list', 'table', 'ip', 'tallship'], { networkNamespace: box });
    const ranges = [...stdout.matchAll(/random mod (\d+)/g)].map(([, count]) => Number(count));
    // Every backend can be drawn, and the last draw cannot miss.
    if (all.length > 64) assert.ok((ranges[0] ?? 0) >= all.length && (ranges.at(-1) ?? Infinity) <= all.length, stdout);
    previous = numbers;
  }
  // A large service whose backends all have the server's address.
  const endpoints = range(70, 200).map((number) => ({ ...server, id: `copy${number}`, serviceId: 's3' }));
  await host.call('applyNetwork', overlay, stateOf({ incremental: true, endpoints, services: [serviceOf(3)] }));
  assert.equal(await eventually(() => ask(box, serviceOf(3).ipv4, 80)), `server ${client.ipv4}`);
  // Nearly half of its slots are empty.
  for (const _ of range(20)) assert.equal(await ask(box, serviceOf(3).ipv4, 80), `server ${client.ipv4}`);
  await host.call('applyNetwork', overlay, stateOf({ incremental: true, removedEndpointIds: ['e30'] }));

  const script = `iptables-save | grep '^-A'; ip6tables-save | grep '^-A'; ip rule; bridge fdb | grep dst
    nsenter --net=${lab.directory}/host1/run/namespaces/overlay-net sh -c 'bridge fdb | grep dst; ip neigh show nud permanent'`;
  const kernel = async (): Promise<string[]> =>
    (await runOrThrow('sh', ['-ec', script], { networkNamespace: host.namespace })).stdout.split('\n').sort();
  const patched = await kernel();
  await host.kill();
  await host.start();
  assert.deepEqual(await kernel(), patched);
});
