/** A slot keeps what its task held, and replicas that cannot be placed harm none that run. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ServiceSpecInput } from '../../../proto/gen/tallship/v1/ServiceSpec.ts';
import { startDomainCluster } from './domain-cluster.ts';
import { gibibyte, ScarceCluster } from './scarce-cluster.ts';

async function start(t: TestContext, nodes: number, prefix = 24): Promise<ScarceCluster> {
  const scarce = await ScarceCluster.start({ seed: 1, nodes }, prefix);
  t.after(() => scarce.stop());
  return scarce;
}

const memory = (gibibytes: number): ServiceSpecInput => ({
  task: { reservations: { memoryBytes: gibibytes * gibibyte } },
});
const hostPort = (publishedPort: number): ServiceSpecInput => ({
  ports: [{ targetPort: 80, publishedPort, mode: 'HOST' }],
});
const imagesOf = (scarce: ScarceCluster, name: string): string[] =>
  scarce.running(name).map(({ spec }) => spec.container.image);
const update = 'service update --no-resolve-image --image app:1';

const shortages: readonly (readonly [what: string, prefix: number, db: ServiceSpecInput, web: ServiceSpecInput])[] = [
  ['address', 29, {}, {}],
  ['memory', 24, memory(2), memory(1)],
  ['CPUs', 24, { task: { reservations: { nanoCpus: 2e9 } } }, { task: { reservations: { nanoCpus: 1e9 } } }],
  ['host port', 24, hostPort(8080), hostPort(8080)],
];
for (const [what, prefix, db, web] of shortages)
  test(`a replica keeps its ${what} through a crash, a new leader, a drain and a reboot`, async (t) => {
    const scarce = await start(t, 1, prefix);
    await scarce.create('web', { ...web, replicas: 0 });
    await scarce.create('db', db);
    await scarce.forceScale('web', 6);
    const counts = (): number[] => ['db', 'web'].map((name) => scarce.running(name).length);
    const before = counts();
    assert.ok(before[0] === 1 && Number(before[1]) < 6);
    const crash = (): void => scarce.running('db').forEach((task) => scarce.crash(task));
    const faults = {
      crash,
      leader: () => scarce.changeLeader(crash),
      drain: async () => {
        await scarce.setAvailability('node1', 'drain');
        await scarce.wait(5);
        await scarce.setAvailability('node1', 'active');
      },
      reboot: async () => {
        scarce.cluster.agents[0]?.powerOff(15_000);
        await scarce.wait(45);
      },
    };
    for (const [name, fault] of Object.entries(faults)) {
      const slots = scarce.running('web').map(({ slot }) => slot);
      await fault();
      await scarce.wait(12);
      assert.deepEqual(counts(), before, name);
      assert.deepEqual(new Set(scarce.running('web').map(({ slot }) => slot)), new Set(slots), name);
    }
  });

test('a replica keeps its place under the maximum per node', async (t) => {
  const scarce = await start(t, 1);
  await scarce.create('web', { replicas: 3, task: { placement: { maxReplicasPerNode: 1 } } });
  const task = scarce.running('web')[0] ?? assert.fail();
  scarce.crash(task);
  await scarce.wait(8);
  assert.deepEqual(
    scarce.running('web').map(({ slot }) => slot),
    [task.slot],
  );
});

test('a replica whose node is down does not take the address of one that crashes', async (t) => {
  const scarce = await start(t, 2, 29);
  await scarce.create('web', { replicas: 4 });
  scarce.cluster.agents[0]?.powerOff();
  await scarce.wait(30);
  const slots = new Set(scarce.running('web').map(({ slot }) => slot));
  for (const task of scarce.running('web')) scarce.crash(task);
  await scarce.wait(10);
  assert.deepEqual([slots.size, new Set(scarce.running('web').map(({ slot }) => slot))], [2, slots]);
});

test('scaling down keeps a replica that is between two tasks before one that has never run', async (t) => {
  const scarce = await start(t, 1);
  await scarce.create('web', { ...memory(1), replicas: 6 });
  await scarce.setAvailability('node1', 'drain');
  await scarce.wait(5);
  const { id } = scarce.service('web');
  // Slot 1 loses its history, and so counts as new.
  await scarce.cluster.store.update((tx) => {
    for (const task of tx.view.tasksOfSlot(id, { slot: 1, nodeId: '' })) tx.remove('TASK', task.id);
  });
  await scarce.wait(1);
  await scarce.forceScale('web', 3);
  assert.deepEqual(new Set(scarce.cluster.tasks(id).map(({ slot }) => slot)), new Set([2, 3, 4]));
});

test('a replica that is not restarted keeps nothing', async (t) => {
  const scarce = await start(t, 1, 29);
  await scarce.create('once', { task: { ...memory(3).task, restart: { condition: 'RESTART_NONE' } } });
  await scarce.create('web', { ...memory(1), replicas: 3 });
  scarce.crash(scarce.running('once')[0] ?? assert.fail());
  await scarce.wait(5);
  assert.equal(scarce.running('web').length, 3);
});

test('a stopped service makes room, and does not take it back from a replica that crashes', async (t) => {
  const scarce = await start(t, 1, 29);
  const setStopped = async (stopped: boolean): Promise<void> => {
    await scarce.cluster.store.update((tx) => tx.patch('SERVICE', scarce.service('old').id, { stopped }));
    await scarce.wait(5);
  };
  await scarce.create('old', { ...memory(1), replicas: 3 });
  await setStopped(true);
  await scarce.create('web', { ...memory(1), replicas: 3 });
  await setStopped(false);
  for (const task of scarce.running('web')) scarce.crash(task);
  await scarce.wait(10);
  assert.deepEqual([scarce.running('old').length, scarce.running('web').length], [0, 3]);
});

test('a replica keeps its fixed address when an unchecked write gives it to another service', async (t) => {
  const scarce = await start(t, 1);
  const networks = [{ network: 'small', ipv4: '10.77.0.200' }];
  await scarce.create('db', { task: { networks } });
  await scarce.create('web');
  await scarce.cluster.update(scarce.service('web').id, (spec) => ({ ...spec, task: { ...spec.task, networks } }));
  await scarce.wait(10);
  for (const task of [...scarce.running('web'), ...scarce.running('db')]) {
    scarce.crash(task);
    await scarce.wait(12);
  }
  assert.deepEqual([scarce.running('db').length, scarce.running('web').length], [1, 0]);
});

test('a service keeps its mesh port when an unchecked write, such as a restore, asks for it on a host', async (t) => {
  const scarce = await start(t, 1);
  await scarce.create('web', { ports: [{ targetPort: 80, publishedPort: 8080, mode: 'INGRESS' }] });
  await scarce.create('restored', hostPort(8080));
  await scarce.changeLeader(() => scarce.running('web').forEach((task) => scarce.crash(task)));
  await scarce.wait(12);
  assert.deepEqual([scarce.running('web').length, scarce.running('restored').length], [1, 0]);
});

test('the advice for a full network stops naming a network that has been created since', async (t) => {
  const scarce = await start(t, 1, 29);
  await scarce.create('web', { replicas: 5 });
  const advice = (): string =>
    scarce.cluster.tasks(scarce.service('web').id).find(({ status }) => status.blocked)?.status.message ?? '';
  assert.match(advice(), /--network-add small-2 /);
  assert.equal((await scarce.tsctl('network create --driver overlay small-2')).code, 0);
  await scarce.wait(2);
  assert.match(advice(), /--network-add small-3 /);
});

test('two services swap their host ports', async (t) => {
  const scarce = await start(t, 1);
  await scarce.create('a', hostPort(81));
  await scarce.create('b', hostPort(82));
  await scarce.cluster.update(scarce.service('a').id, (spec) => ({ ...spec, ...hostPort(82) }));
  await scarce.cluster.update(scarce.service('b').id, (spec) => ({ ...spec, ...hostPort(81) }));
  await scarce.wait(15);
  assert.deepEqual(
    ['a', 'b'].map((name) => scarce.running(name)[0]?.hostPorts[0]?.publishedPort),
    [82, 81],
  );
});

test('a replacement gets the address of a replica that has no node', async (t) => {
  const scarce = await start(t, 1, 28);
  await scarce.create('db', { update: { order: 'START_FIRST' } });
  await scarce.create('web', { ...memory(2), replicas: 14 });
  const { code, err } = await scarce.tsctl(`${update} db`);
  assert.deepEqual([code, imagesOf(scarce, 'db')], [0, ['app:1']], err);
});

for (const [what, prefix, spec] of [
  ['addresses', 29, {}],
  ['memory', 24, memory(1)],
] as const)
  test(`replicas without ${what} do not hold up an update, whose command fails`, async (t) => {
    const scarce = await start(t, 1, prefix);
    await scarce.create('web', { ...spec, update: { parallelism: 1, delayMs: 17_000 } });
    await scarce.forceScale('web', 7);
    const { code, err } = await scarce.tsctl(`${update} web`);
    assert.equal(code, 1);
    assert.match(err, /web has 4 of 7 tasks running/);
    assert.deepEqual(imagesOf(scarce, 'web'), ['app:1', 'app:1', 'app:1', 'app:1']);
    assert.equal(scarce.service('web').update.message, 'update completed; 3 of 7 tasks could not be placed');
  });

test('updates that do not fit stop no replica', async (t) => {
  const scarce = await start(t, 1);
  await scarce.create('web', { ...memory(1), replicas: 4 });
  await scarce.create('other', memory(1));
  for (const gibibytes of [2, 3, 1]) {
    const { id } = scarce.service('web');
    await scarce.cluster.update(id, (spec) => ({ ...spec, task: { ...spec.task, ...memory(gibibytes).task } }));
    await scarce.wait(20);
    assert.equal(scarce.running('web').length, 4);
  }
});

test('an update that fits nowhere stops no replica of a paused node', async (t) => {
  const scarce = await start(t, 1, 29);
  await scarce.create('web', { replicas: 4 });
  await scarce.setAvailability('node1', 'pause');
  assert.equal((await scarce.tsctl(`${update} web`)).code, 1);
  await scarce.wait(20);
  assert.deepEqual(imagesOf(scarce, 'web'), ['app:0', 'app:0', 'app:0', 'app:0']);
});

const placement = { constraints: ['node.id==node2'] };
for (const [what, change] of [
  ['node', { placement }],
  ['network', { networks: [{ network: 'small' }, { network: 'full' }] }],
] satisfies [string, ServiceSpecInput['task']][])
  test(`retrying a move to a full ${what} stops no replica`, async (t) => {
    const scarce = await start(t, 2);
    await scarce.cluster.store.update((tx) => {
      tx.create('NETWORK', {
        id: 'full',
        spec: { name: 'full', driver: 'overlay', subnets: [{ cidr: '10.78.0.0/29' }] },
      });
    });
    await scarce.create('other', { task: { ...memory(4).task, placement } });
    await scarce.create('web', { ...memory(1), replicas: 3, endpointMode: 'DNSRR' });
    await scarce.create('filler', { replicas: 4, task: { networks: [{ network: 'full' }] } });
    for (const forceUpdate of [1, 2, 3]) {
      const { id } = scarce.service('web');
      await scarce.cluster.update(id, (spec) => ({ ...spec, task: { ...spec.task, ...change, forceUpdate } }));
      await scarce.wait(20);
      assert.equal(scarce.running('web').length, 3);
    }
  });

test('the advice for a full network works when it is typed', async (t) => {
  const scarce = await start(t, 1, 29);
  await scarce.create('web');
  await scarce.forceScale('web', 7);
  const waiting = scarce.cluster.tasks(scarce.service('web').id).find(({ status }) => status.blocked);
  const lines = [...(waiting?.status.message ?? '').matchAll(/`tsctl (.*?)`/g)].map(([, line = '']) => line);
  assert.equal(lines.length, 2);
  for (const line of lines) {
    const { code, err } = await scarce.tsctl(line.replace('SERVICE', 'web'));
    assert.equal(code, 0, err);
  }
  assert.equal(scarce.running('web').length, 7);
});

test("the advice for a stack's full network works when it is pasted into the Compose file", async (t) => {
  const { run, cluster, service } = await startDomainCluster(t);
  const deploy = (replicas: number, network: string): Promise<string> =>
    run(
      'stack deploy --no-resolve-image -c - shop',
      `services: { db: { image: web }, web: { image: web, deploy: { replicas: ${replicas} } } }\nnetworks: { default: { ${network} } }`,
    );
  const adviceIn = (text: string): string =>
    /setting `(.*?)` and `(.*?)`/.exec(text)?.slice(1).join(', ') ?? assert.fail(text);
  const ipam = (prefix: number): string => `ipam: { config: [{ subnet: 10.77.0.0/${prefix} }] }`;
  assert.match(await deploy(2, ipam(29)), /^0 /);
  const advice = adviceIn(await deploy(6, ipam(29)));
  assert.equal(adviceIn(await deploy(6, ipam(24))), advice);
  await cluster.update(service('shop_web').id, (spec) => ({ ...spec, replicas: 6 }));
  await cluster.clock.advance(3000);
  assert.equal(adviceIn(await run('service ps --no-trunc shop_web')), advice);
  assert.match(await deploy(6, advice), /^0 /);
  assert.equal(cluster.agents.flatMap((agent) => agent.running()).length, 7);
});
