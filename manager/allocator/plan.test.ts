import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import * as fc from 'fast-check';
import { createRandom } from '../../proto/base/index.ts';
import type { NetworkSpecInput } from '../../proto/gen/tallship/v1/NetworkSpec.ts';
import type { ServiceSpecInput } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import type { Network, Service, Task } from '../../proto/model/index.ts';
import { expandPorts } from '../../proto/model/network/port-range.ts';
import { createMemoryStore, Projection, type Store, type Transaction } from '../store/index.ts';
import { applyAction } from './apply.ts';
import { AllocatorModel } from './model.ts';
import { planAllocation } from './plan.ts';

/** A cluster whose allocator is stepped manually. */
class World {
  readonly store: Store;
  /** The network version that all hosts have acknowledged. */
  acknowledged = 0;
  readonly #random = createRandom(1);
  readonly #projection: Projection<AllocatorModel>;
  readonly #watcher;
  #ids = 0;

  constructor() {
    this.store = createMemoryStore({ now: () => 1, newId: () => `id${String((this.#ids += 1)).padStart(5, '0')}` });
    this.#projection = new Projection(this.store, (view) => AllocatorModel.build(view));
    this.#watcher = this.store.watch();
  }

  async change(build: (tx: Transaction) => void): Promise<void> {
    await this.store.update(build);
  }

  /** Gives how many changes there were. */
  async allocate(): Promise<number> {
    // An unrelated change wakes the watch, which would otherwise block.
    await this.change((tx) => void tx.create('SECRET', { spec: { name: `tick${(this.#ids += 1)}` } }));
    const batch = await this.#watcher.next();
    if (batch.value !== undefined) this.#projection.note(batch.value);
    const input = { view: this.store.view(), random: this.#random, acknowledged: () => this.acknowledged, nowMs: 1 };
    const actions = planAllocation({ ...input, model: await this.#projection.current() });
    await this.store.updateMany(actions, (tx, action) => applyAction(tx, action, 1));
    return actions.length;
  }

  /** Simulates a new leader by dropping in-memory state. */
  forget(): void {
    this.#projection.drop();
  }

  async network(spec: NetworkSpecInput): Promise<Network> {
    let id = '';
    await this.change((tx) => ({ id } = tx.create('NETWORK', { spec: { driver: 'overlay', ...spec } })));
    await this.allocate();
    return found(this.store.view().get('NETWORK', id));
  }

  async service(spec: ServiceSpecInput): Promise<Service> {
    let id = '';
    await this.change((tx) => ({ id } = tx.create('SERVICE', { spec })));
    await this.allocate();
    return found(this.store.view().get('SERVICE', id));
  }

  async task(service: Service): Promise<Task> {
    let id = '';
    const { spec } = service;
    const content = { serviceId: service.id, spec: spec.task, desiredState: 'RUNNING' } as const;
    await this.change((tx) => ({ id } = tx.create('TASK', content)));
    await this.allocate();
    return found(this.store.view().get('TASK', id));
  }
}

function found<T>(object: T | undefined): T {
  assert.ok(object !== undefined);
  return object;
}

const subnetsOf = (network: Network): string[] => network.subnets.map((subnet) => subnet.cidr);

describe('the allocator', () => {
  let world: World;

  beforeEach(async () => {
    world = new World();
    await world.change((tx) => void tx.create('CLUSTER', { id: 'c1' }));
  });

  it('adds IPv4 to a network that names only an IPv6 subnet', async () => {
    const { subnets } = await world.network({ name: 'six', ipv6: true, subnets: [{ cidr: 'fd77::/64' }] });
    assert.deepEqual(subnets.map(({ cidr }) => cidr).toSorted(), ['10.0.0.0/24', 'fd77::/64']);
  });

  it('allocates a unique subnet and VNI to each overlay, dual-stack on request', async () => {
    const a = await world.network({ name: 'a' });
    const b = await world.network({ name: 'b', ipv6: true });
    assert.deepEqual(subnetsOf(a), ['10.0.0.0/24']);
    assert.equal(a.subnets[0]?.gateway, '10.0.0.1');
    assert.equal(subnetsOf(b)[0], '10.0.1.0/24');
    assert.match(subnetsOf(b)[1] ?? '', /^fd.*::\/64$/);
    assert.notEqual(a.vni, b.vni);
    assert.equal(await world.allocate(), 0, 'and rests then');
  });

  it('keeps pools and the mesh out of host networks, and follows a configured mesh subnet', async () => {
    const join = async (id: string, network: string): Promise<void> => {
      await world.change((tx) => void tx.create('NODE', { id, description: { networks: [network] } }));
      await world.allocate();
    };
    const mesh = (): string[] =>
      world.store
        .view()
        .list('NODE')
        .map(({ network }) => network.ingressIpv4)
        .toSorted();
    await join('n1', '10.0.0.0/20');
    assert.deepEqual(subnetsOf(await world.network({ name: 'a' })), ['10.0.16.0/24']);
    assert.deepEqual(mesh(), ['10.255.0.1']);
    await join('n2', '10.0.0.0/8');
    assert.deepEqual(subnetsOf(await world.network({ name: 'b' })), ['172.16.0.0/24']);
    assert.deepEqual(mesh(), ['198.19.0.1', '198.19.0.2']);
    const { spec } = found(world.store.view().cluster());
    await world.change((tx) => void tx.patch('CLUSTER', 'c1', { spec: { ...spec, meshSubnet: '100.99.0.0/16' } }));
    await world.allocate();
    assert.deepEqual(mesh(), ['100.99.0.1', '100.99.0.2']);
    assert.equal(await world.allocate(), 0);
  });

  it('avoids host addresses, the routing mesh and user-defined subnets', async () => {
    await world.change((tx) => void tx.create('NODE', { status: { address: '10.0.0.7' } }));
    await world.network({ name: 'mine', subnets: [{ cidr: '10.0.1.0/24' }] });
    assert.deepEqual(subnetsOf(await world.network({ name: 'a' })), ['10.0.2.0/24']);
    const conflict = await world.network({ name: 'b', subnets: [{ cidr: '10.0.0.0/16' }] });
    assert.match(conflict.error, /subnet 10.0.0.0\/16 overlaps 10.0.1.0\/24 of network mine; choose another one/);
    const mesh = await world.network({ name: 'c', subnets: [{ cidr: '10.255.3.0/24' }] });
    assert.match(mesh.error, /the routing mesh/);
  });

  it('reports why tasks wait for a network, and allocates once it can', async () => {
    await world.network({ name: 'mine', subnets: [{ cidr: '10.0.1.0/24' }] });
    const bad = await world.network({ name: 'b', subnets: [{ cidr: '10.0.0.0/16' }] });
    const service = await world.service({ name: 's', task: { networks: [{ network: bad.id }] } });
    const task = await world.task(service);
    assert.equal(task.status.state, 'NEW');
    assert.match(task.status.message, /overlaps/);
    const mine = found(world.store.view().byName('NETWORK', 'mine'));
    await world.change((tx) => void tx.remove('NETWORK', mine.id));
    await world.allocate();
    await world.allocate();
    assert.equal(world.store.view().get('TASK', task.id)?.status.state, 'PENDING');
  });

  it('allocates stable virtual IPs and unused ports', async () => {
    const network = await world.network({ name: 'a' });
    const ports = [{ targetPort: 80 }, { targetPort: 81, publishedPort: 30_001 }];
    const one = await world.service({ name: 'one', ports, task: { networks: [{ network: network.id }] } });
    assert.deepEqual(
      expandPorts(one.ports).map((port) => port.publishedPort),
      [30_000, 30_001],
    );
    const two = await world.service({ name: 'two', ports: [{ targetPort: 80 }] });
    assert.deepEqual(
      two.ports.map((port) => port.publishedPort),
      [30_002],
    );
    await world.change((tx) => {
      const spec = { ...one.spec, replicas: 7, endpointMode: 'DNSRR' as const, ports: one.spec.ports.slice(0, 1) };
      tx.patch('SERVICE', one.id, { spec, specVersion: 0 });
    });
    await world.allocate();
    const changed = found(world.store.view().get('SERVICE', one.id));
    assert.deepEqual(changed.virtualAddresses, one.virtualAddresses);
    assert.deepEqual(
      changed.ports.map((port) => port.publishedPort),
      [30_000],
    );
  });

  it('returns its virtual IP to a service that is created again, once the quarantine has ended', async () => {
    const network = await world.network({ name: 'a', ipv6: true });
    const task = { networks: [{ network: network.id }] };
    const old = await world.service({ name: 'site', task });
    await world.change((tx) => tx.patch('SERVICE', old.id, { removing: true }));
    await world.allocate();
    await world.change((tx) => tx.remove('SERVICE', old.id));
    const again = await world.service({ name: 'site', task });
    const waiting = await world.task(again);
    assert.deepEqual([again.virtualAddresses, waiting.status.state], [[], 'NEW']);
    world.acknowledged = Infinity;
    await world.allocate();
    await world.allocate();
    const view = world.store.view();
    assert.deepEqual(view.get('SERVICE', again.id)?.virtualAddresses, old.virtualAddresses);
    assert.equal(view.get('TASK', waiting.id)?.status.state, 'PENDING');
  });

  it("gives a returning service another virtual IP if the old one is now a service's fixed address", async () => {
    const { id: network } = await world.network({ name: 'a' });
    const old = await world.service({ name: 'site', task: { networks: [{ network }] } });
    world.acknowledged = Infinity;
    await world.change((tx) => tx.patch('SERVICE', old.id, { removing: true }));
    await world.allocate();
    await world.change((tx) => tx.remove('SERVICE', old.id));
    await world.service({ name: 'fixed', task: { networks: [{ network, ipv4: '10.0.0.2' }] } });
    const again = await world.service({ name: 'site', task: { networks: [{ network }] } });
    assert.deepEqual([old.virtualAddresses[0]?.ipv4, again.virtualAddresses[0]?.ipv4], ['10.0.0.2', '10.0.0.4']);
  });

  describe('on a macvlan network with a range of one address', () => {
    const subnets = [{ cidr: '192.168.1.0/24', gateway: '192.168.1.1', range: '192.168.1.53/32' }];
    const lan = { name: 'lan', driver: 'macvlan', subnets };
    const addressesOf = ({ id }: Task): string[] =>
      world.store
        .view()
        .endpointsOfTask(id)
        .map(({ ipv4 }) => ipv4);

    /** Gives a service a virtual IP, as release 0.4.0 did, and lets a new leader take over. */
    async function inherit({ id }: Service, networkId: string, ipv4: string): Promise<Service> {
      await world.change((tx) => void tx.patch('SERVICE', id, { virtualAddresses: [{ networkId, ipv4, ipv6: '' }] }));
      world.forget();
      for (let pass = 0; pass < 3; pass += 1) await world.allocate();
      return found(world.store.view().get('SERVICE', id));
    }

    it('gives the address to a task, and names the range to the next', async () => {
      const networks = [await world.network(lan), await world.network({ name: 'a' })].map(({ id }) => ({
        network: id,
      }));
      const service = await world.service({ name: 'dns', task: { networks } });
      assert.deepEqual(
        service.virtualAddresses.map(({ networkId }) => networkId),
        [networks[1]?.network],
      );
      assert.ok(addressesOf(await world.task(service)).includes('192.168.1.53'));
      const { message } = (await world.task(service)).status;
      assert.match(
        message,
        /no free address: all 1 of the ip_range 192\.168\.1\.53\/32 are in use; .*larger, unused ip_range/,
      );
    });

    it("keeps an earlier release's virtual IP while a container is on the network", async () => {
      const { id: network } = await world.network(lan);
      const service = await world.service({ name: 'dns', task: { networks: [{ network }] } });
      await world.task(service);
      assert.equal((await inherit(service, network, '192.168.1.54')).virtualAddresses[0]?.ipv4, '192.168.1.54');
    });

    it("frees an earlier release's virtual IP that has kept every task off the network", async () => {
      world.acknowledged = Infinity;
      const { id: network } = await world.network(lan);
      const service = await world.service({ name: 'dns', task: { networks: [{ network }] } });
      assert.deepEqual((await inherit(service, network, '192.168.1.53')).virtualAddresses, []);
      assert.deepEqual(addressesOf(await world.task(service)), ['192.168.1.53']);
    });
  });

  it('names the owner of a conflicting port', async () => {
    await world.service({ name: 'mesh', ports: [{ targetPort: 80, publishedPort: 8080 }] });
    const service = await world.service({
      name: 'host',
      ports: [{ targetPort: 80, publishedPort: 8080, mode: 'HOST' }],
    });
    const task = await world.task(service);
    assert.equal(task.status.message, 'port 8080/tcp is already published by service mesh; choose another port');
  });

  it('holds freed addresses until every host acknowledges, across leader changes', async () => {
    // Eight addresses: subnet, gateway, broadcast, the service, and four for tasks.
    const network = await world.network({ name: 'a', subnets: [{ cidr: '10.1.0.0/29' }] });
    const service = await world.service({ name: 's', task: { networks: [{ network: network.id }] } });
    const tasks = [];
    for (let count = 0; count < 4; count += 1) tasks.push(await world.task(service));
    const late = await world.task(service);
    assert.match(late.status.message, /network a has no free address/);
    const [first] = tasks;
    await world.change((tx) => {
      const task = found(tx.get('TASK', found(first).id));
      for (const id of task.endpointIds) tx.patch('ENDPOINT', id, { nodeId: 'n' });
      tx.patch('TASK', task.id, { status: { ...task.status, state: 'FAILED' } });
    });
    await world.allocate();
    world.forget();
    await world.allocate();
    assert.equal(world.store.view().get('TASK', late.id)?.status.state, 'NEW');
    world.acknowledged = Infinity;
    await world.allocate();
    await world.allocate();
    assert.equal(world.store.view().get('TASK', late.id)?.status.state, 'PENDING');
  });

  it('allocates a static address only once, even outside the dynamic range', async () => {
    const network = await world.network({ name: 'a', subnets: [{ cidr: '10.1.0.0/24', range: '10.1.0.128/25' }] });
    const asks = (ipv4: string) => ({ task: { networks: [{ network: network.id, ipv4 }] } });
    const addressOf = (task: Task) => task.endpointIds.map((id) => world.store.view().get('ENDPOINT', id)?.ipv4);
    const first = await world.task(await world.service({ name: 'one', ...asks('10.1.0.7') }));
    assert.deepEqual(addressOf(first), ['10.1.0.7']);
    const second = await world.task(await world.service({ name: 'two', ...asks('10.1.0.7') }));
    assert.match(second.status.message, /10\.1\.0\.7 of network a is in use/);
    const stray = await world.task(await world.service({ name: 'three', ...asks('10.2.0.7') }));
    assert.match(stray.status.message, /10\.2\.0\.7 is not in a subnet of network a/);
    await world.change((tx) => tx.patch('TASK', first.id, { status: { ...first.status, state: 'FAILED' } }));
    world.acknowledged = Infinity;
    for (let round = 0; round < 3; round += 1) await world.allocate();
    assert.deepEqual(addressOf(found(world.store.view().get('TASK', second.id))), ['10.1.0.7']);
  });

  it('reassigns a static address immediately if its previous node is down', async () => {
    const network = await world.network({ name: 'a', subnets: [{ cidr: '10.1.0.0/24' }] });
    const service = await world.service({ name: 's', task: { networks: [{ network: network.id, ipv4: '10.1.0.7' }] } });
    const first = await world.task(service);
    await world.change((tx) => {
      tx.create('NODE', { id: 'n', status: { state: 'DOWN' } });
      for (const id of first.endpointIds) tx.patch('ENDPOINT', id, { nodeId: 'n' });
    });
    const second = await world.task(service);
    assert.match(second.status.message, /10\.1\.0\.7 of network a is in use/);
    await world.change((tx) => tx.patch('TASK', first.id, { desiredState: 'SHUTDOWN' }));
    for (let round = 0; round < 2; round += 1) await world.allocate();
    assert.equal(world.store.view().get('TASK', second.id)?.status.state, 'PENDING');
  });

  it('reserves a static address regardless of allocation order', async () => {
    // Five addresses besides subnet, gateway and broadcast: one for each service, one promised, two for tasks.
    const network = await world.network({ name: 'a', subnets: [{ cidr: '10.1.0.0/29' }] });
    const fixed = await world.service({ name: 'one', task: { networks: [{ network: network.id, ipv4: '10.1.0.4' }] } });
    const other = await world.service({ name: 'two', task: { networks: [{ network: network.id }] } });
    world.forget();
    const others = [await world.task(other), await world.task(other), await world.task(other)];
    assert.deepEqual(
      others.map(({ status }) => status.state),
      ['PENDING', 'PENDING', 'NEW'],
    );
    assert.equal((await world.task(fixed)).status.state, 'PENDING');
  });

  it('keeps a removed service’s address as well, also across leaders', async () => {
    // One address besides subnet, gateway and broadcast.
    const network = await world.network({ name: 'a', subnets: [{ cidr: '10.1.0.0/30' }] });
    const spec = { task: { networks: [{ network: network.id }] } };
    const old = await world.service({ name: 'old', ...spec });
    await world.change((tx) => tx.patch('SERVICE', old.id, { removing: true }));
    await world.allocate();
    await world.change((tx) => tx.remove('SERVICE', old.id));
    world.forget();
    const next = await world.service({ name: 'next', ...spec });
    assert.deepEqual(next.virtualAddresses, []);
    world.acknowledged = Infinity;
    await world.allocate();
    await world.change((tx) => tx.patch('SERVICE', next.id, { specVersion: 99 }));
    await world.allocate();
    const placed = found(world.store.view().get('SERVICE', next.id));
    assert.deepEqual(placed.virtualAddresses, old.virtualAddresses);
  });

  it('assigns each node an index and a routing mesh address', async () => {
    await world.change((tx) => {
      for (const id of ['a', 'b']) tx.create('NODE', { id });
    });
    await world.allocate();
    const addresses = world.store
      .view()
      .list('NODE')
      .map(({ network }) => [network.number, network.ingressIpv4]);
    assert.deepEqual(addresses, [
      [1, '10.255.0.1'],
      [2, '10.255.0.2'],
    ]);
  });

  it('never allocates an address or port twice under churn and leader changes', async () => {
    const step = fc.constantFrom('add', 'add', 'add', 'end', 'remove', 'service', 'leader', 'acknowledge');
    await fc.assert(
      fc.property(fc.array(fc.tuple(step, fc.nat(20)), { maxLength: 40 }), async (steps) => {
        const own = new World();
        await own.change((tx) => void tx.create('CLUSTER', { id: 'c1' }));
        const network = await own.network({ name: 'a', ipv6: true, subnets: [{ cidr: '10.1.0.0/28' }] });
        const spec = { task: { networks: [{ network: network.id }] }, ports: [{ targetPort: 80 }] };
        const service = await own.service({ name: 's', ...spec });
        for (const [kind, at] of steps) {
          const tasks = own.store.view().list('TASK');
          const task = tasks[at % Math.max(tasks.length, 1)];
          if (kind === 'add') await own.task(service);
          else if (kind === 'service') await own.service({ name: `s${at}-${own.store.view().version}`, ...spec });
          else if (kind === 'leader') own.forget();
          else if (kind === 'acknowledge') own.acknowledged = own.store.view().version;
          else if (task !== undefined) {
            await own.change((tx) => {
              if (kind === 'remove') tx.remove('TASK', task.id);
              else tx.patch('TASK', task.id, { status: { ...task.status, state: 'FAILED' } });
            });
          }
          await own.allocate();
          assertUnique(own.store);
        }
      }),
      { numRuns: 60, seed: 1 },
    );
  });
});

function assertUnique(store: Store): void {
  const view = store.view();
  const addresses = [...view.list('ENDPOINT'), ...view.list('SERVICE').flatMap((service) => service.virtualAddresses)];
  const values = [
    ...addresses.flatMap(({ ipv4, ipv6 }) => [ipv4, ipv6]),
    // A service's address in quarantine has none.
    ...view.list('ENDPOINT').flatMap(({ mac, taskId }) => (taskId === '' ? [] : mac)),
    ...view.list('SERVICE').flatMap((service) => service.ports.map((port) => port.publishedPort)),
  ];
  assert.equal(new Set(values).size, values.length, values.join(' '));
  assert.ok(!values.includes(''));
}
