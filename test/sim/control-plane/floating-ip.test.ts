import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FloatingRequests } from '../../../manager/floating/index.ts';
import { floatingIpDown } from '../../../manager/health/checks/floating-ips.ts';
import { Shutdowns } from '../../../manager/shutdowns/index.ts';
import { createLog, sleep } from '../../../proto/base/index.ts';
import { floatingLeaseMs } from '../../../proto/model/routes/floating-ip.ts';
import { faults, FloatingWorld, type Fault, type Host } from './floating-world.ts';

const address = '192.0.2.50';
const defaultSpec = { interface: '', hook: '', leaseMs: floatingLeaseMs.default as number };

function requests({ leader, clock }: FloatingWorld): FloatingRequests {
  return new FloatingRequests({ ...leader, clock, actor: 'test', signal: new AbortController().signal });
}

function move(world: FloatingWorld, name: string): Promise<unknown> {
  return requests(world).move(address, world.leader.store.view().get('NODE', name) ?? assert.fail(name));
}

async function startOn(holder: string, { managers = 3, seed = 1, spec = defaultSpec } = {}): Promise<FloatingWorld> {
  const world = await FloatingWorld.start({ managers, seed });
  await world.settle(requests(world).add({ address, spec }));
  await world.settle(move(world, holder));
  await world.clock.advance(1000 + world.random() * 500);
  assert.deepEqual(world.holders(address), [holder]);
  return world;
}

/** Runs the clock, and returns for how long no node had the address. */
async function downtimeMs(world: FloatingWorld, durationMs: number): Promise<number> {
  let downMs = 0;
  for (let ms = 0; ms < durationMs; ms += 50) {
    await world.clock.advance(50);
    if (world.holders(address).length === 0) downMs += 50;
  }
  assert.deepEqual(world.violations, []);
  return downMs;
}

function verdictOf(world: FloatingWorld): unknown {
  const verdict = floatingIpDown.judge(world.leader.store.view(), address, { nowMs: 0, isOpen: false });
  return verdict.state === 'failing' ? `${verdict.description.title}: ${verdict.description.cause}` : verdict.state;
}

async function drain(world: FloatingWorld, ...names: string[]): Promise<void> {
  const written = world.leader.store.update((tx) => {
    for (const node of tx.view.list('NODE'))
      if (names.includes(node.id)) tx.patch('NODE', node.id, { spec: { ...node.spec, availability: 'DRAIN' } });
  });
  await world.settle(written);
}

/** The longest that Raft takes without a split vote. */
const electionMs = 2000;

describe('a floating IP', () => {
  it('moves within 7 s when its holder loses power, and within 9 s when that was the leader', async () => {
    for (const seed of [1, 2, 3]) {
      const world = await startOn('h2', { seed });
      world.powerOff(world.host('h2'));
      assert.ok((await downtimeMs(world, 12_000)) <= 7000);
      const other = await startOn('h1', { seed });
      other.powerOff(other.host('h1'));
      other.clock.after(electionMs, () => other.elect(other.host('h3')));
      assert.ok((await downtimeMs(other, 12_000)) <= 9000);
    }
  });

  it('stays through an election after the leader has lost power', async () => {
    const world = await startOn('h2');
    world.powerOff(world.host('h1'));
    world.clock.after(electionMs, () => world.elect(world.host('h3')));
    assert.equal(await downtimeMs(world, 15_000), 0);
    assert.deepEqual(world.holders(address), ['h2']);
  });

  it('is dropped without a quorum once its lease has run out, and returns with it', async () => {
    for (const leaseMs of [4000, 20_000]) {
      const world = await startOn('h2', { spec: { ...defaultSpec, leaseMs } });
      world.depose();
      assert.equal(await downtimeMs(world, leaseMs - 600), 0);
      await world.clock.advance(2000);
      assert.deepEqual(world.holders(address), []);
      world.elect(world.host('h1'));
      await world.clock.advance(500);
      assert.deepEqual(world.holders(address), ['h2']);
    }
  });

  for (const [drained, holders] of [
    [[], /^h[13]$/],
    [['h1', 'h3'], /^h2$/],
  ] as const) {
    it(`${drained.length === 0 ? 'leaves' : 'stays, for want of another, on'} a host that shuts down, before its proxy closes`, async (t) => {
      const world = await startOn('h2');
      const { store, leases } = world.leader;
      await drain(world, ...drained);
      await world.settle(store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 4 })));
      const log = createLog({ component: 'test', level: 'silent' });
      const shutdowns = new Shutdowns({ store, floating: leases, clock: world.clock, log });
      t.after(() => shutdowns.stop());
      const advance = () => world.settle(shutdowns.advance('h2', 'SHUTDOWN_REPLACE_TASKS'));
      for (let polls = 0; (await advance()).waitingFor.length > 0; polls++) {
        assert.ok(polls < 30);
        await world.clock.advance(50);
      }
      assert.equal(world.holders(address).includes('h2'), drained.length > 0);
      assert.ok((await downtimeMs(world, 3000)) < 1000);
      assert.match(world.holders(address).join(), holders);
    });
  }

  for (const [what, sick, drained, holders] of [
    ['leaves a sick host for one that is not', ['h1', 'h2'], [], /^h3$/],
    ['stays where it is if every host is sick', ['h1', 'h2', 'h3'], [], /^h2$/],
    ['stays on a sick host if the others are drained', ['h2'], ['h1', 'h3'], /^h2$/],
    ['leaves a drained host even for a sick one', ['h1', 'h3'], ['h2'], /^h[13]$/],
  ] as const) {
    it(what, async () => {
      const world = await startOn('h2');
      const { store } = world.leader;
      const conditions = [{ kind: 'runtime-broken', params: { error: 'crun is missing' } }];
      await world.settle(store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion: 6 })));
      await drain(world, ...drained);
      const written = store.update((tx) => {
        for (const { id, description } of tx.view.list('NODE'))
          if (sick.some((name) => name === id)) tx.patch('NODE', id, { description: { ...description, conditions } });
      });
      await world.settle(written);
      assert.ok((await downtimeMs(world, 5000)) < 1500);
      assert.match(world.holders(address).join(), holders);
    });
  }

  it('is handed over within a second when its agent stops', async () => {
    const world = await startOn('h2');
    const stopped = world.host('h2').agent?.stop();
    assert.ok((await downtimeMs(world, 5000)) < 1000);
    await stopped;
    assert.match(world.holders(address).join(), /^h[13]$/);
  });

  for (const [what, holder, drained] of [
    ['the only manager', 'h2', []],
    ['the only manager, which holds it', 'h1', []],
    ['the only manager and candidate', 'h1', ['h2', 'h3']],
  ] as const) {
    it(`outlasts a restart of ${what}, and then fails over as fast as before`, async () => {
      const world = await startOn(holder, { managers: 1 });
      const manager = world.host('h1');
      await drain(world, ...drained);
      void manager.agent?.stop().then(() => world.depose());
      assert.ok((await downtimeMs(world, 25_000)) <= (holder === 'h1' && drained.length === 0 ? 1000 : 0));
      assert.equal(world.term, undefined);
      world.elect(manager);
      world.startAgent(manager);
      assert.equal(await downtimeMs(world, 3000), 0);
      assert.equal(world.leader.store.view().get('FLOATING_IP', address)?.lease?.longestMs, defaultSpec.leaseMs);
    });
  }

  it('leaves a drained node, even for none, which is a problem to notify', async () => {
    const world = await startOn('h2');
    await drain(world, 'h1', 'h2');
    assert.ok((await downtimeMs(world, 3000)) < 1000);
    assert.deepEqual([world.holders(address), verdictOf(world)], [['h3'], 'ok']);
    await drain(world, 'h3');
    await world.clock.advance(1000);
    assert.deepEqual(world.holders(address), []);
    assert.equal(verdictOf(world), `no node holds floating IP ${address}: h3: it is drained`);
  });

  it('leaves a node that is removed, or no longer an ingress node', async () => {
    const world = await startOn('h2');
    await world.settle(world.leader.store.update((tx) => void tx.remove('NODE', 'h2')));
    await downtimeMs(world, 7000);
    const [holder] = world.holders(address);
    assert.match(holder ?? '', /^h[13]$/);
    const spec = { constraints: [`node.hostname!=${holder}`] };
    await world.settle(world.leader.store.update((tx) => tx.put('INGRESS_SETTINGS', { id: 'ingress', spec })));
    await downtimeMs(world, 2000);
    assert.deepEqual(world.holders(address), [holder === 'h1' ? 'h3' : 'h1']);
  });

  it('leaves a broken proxy after 2 s, but only for one that works', async () => {
    const world = await startOn('h2');
    const [h1, h2, h3] = world.hosts as [Host, Host, Host];
    h2.proxyError = 'its proxy is down';
    assert.equal(await downtimeMs(world, 1400), 0);
    h2.proxyError = undefined;
    h1.proxyError = h3.proxyError = 'its proxy is down';
    await world.clock.advance(1000);
    h2.proxyError = 'its proxy is down';
    assert.equal(await downtimeMs(world, 10_000), 0);
    assert.deepEqual(world.holders(address), ['h2']);
    h3.proxyError = undefined;
    await downtimeMs(world, 2000);
    assert.deepEqual(world.holders(address), ['h3']);
  });

  it('retries a failing hook on the same node, and kills a running one when the lease is lost', async () => {
    const world = await startOn('h2', { spec: { ...defaultSpec, hook: 'cloud' } });
    const host = world.host('h3');
    host.hookRuns.length = 0;
    host.hook = () => Promise.reject(new Error('SECRET is invalid'));
    await world.settle(move(world, 'h3'));
    assert.equal(verdictOf(world), `floating IP ${address} may not reach node h3: hook cloud has not succeeded`);
    await world.clock.advance(7000);
    assert.deepEqual([world.holders(address), host.hookRuns.length], [['h3'], 4]);
    const signals: AbortSignal[] = [];
    host.hook = (signal) => (signals.push(signal), sleep(world.clock, 29_000, signal));
    await world.clock.advance(9000);
    assert.equal(signals[0]?.aborted, false);
    host.isCutOff = true;
    await world.clock.advance(defaultSpec.leaseMs);
    assert.equal(signals[0]?.aborted, true);
    await world.clock.advance(4000);
    assert.equal(verdictOf(world), 'ok');
  });
});

function disturb(world: FloatingWorld): void {
  const { random, clock } = world;
  const pick = (): Host => world.hosts[Math.floor(random() * world.hosts.length)] as Host;
  const host = random() < 0.5 ? world.host(world.holders(address)[0] ?? 'h1') : pick();
  const durationMs = random() * 15_000;
  const restart = (): void => void clock.after(durationMs, () => host.agent === undefined && world.startAgent(host));
  const elect = (): void => {
    world.depose(durationMs);
    clock.after(random() * 3000, () => world.term === undefined && world.elect(pick()));
  };
  const cutOff = (): void => {
    host.isCutOff = true;
    clock.after(durationMs, () => (host.isCutOff = false));
    if (world.term?.host === host) elect();
  };
  const ignore = (): void => undefined;
  const actions = [
    cutOff,
    elect,
    () => (cutOff(), elect()),
    () => (host.pausedUntilMs = clock.now() + durationMs),
    () => (world.killAgent(host), restart()),
    () => {
      const { agent } = host;
      void agent?.stop().then(() => host.agent === agent && (world.killAgent(host), restart()));
    },
    () => (host.proxyError = host.proxyError === undefined ? 'its proxy is down' : undefined),
    () => world.term && move(world, pick().name).catch(ignore),
    () => world.term && requests(world).remove(address).catch(ignore),
  ];
  actions[Math.floor(random() * actions.length)]?.();
  if (world.term !== undefined) requests(world).add({ address, spec: defaultSpec }).catch(ignore);
}

async function play(seed: number, fault?: Fault): Promise<FloatingWorld> {
  const world = await FloatingWorld.start({ seed, ...(fault && { fault }) });
  for (let step = 0; step < 40 && world.violations.length === 0; step++) {
    world.trouble = [0, 0, 0.05, 0.4][Math.floor(world.random() * 4)] ?? 0;
    disturb(world);
    await world.clock.advance(world.random() * 8000);
  }
  return world;
}

describe('under random partitions, elections, pauses and commands', () => {
  const seeds = Number(process.env['TALLSHIP_FUZZ_RUNS'] ?? 12);

  it('no two nodes ever have the address, and one does when the trouble is over', async () => {
    for (let seed = 1; seed <= seeds; seed++) {
      const world = await play(seed);
      world.trouble = 0;
      for (const host of world.hosts) host.proxyError = undefined;
      await world.clock.advance(60_000);
      await world.settle(requests(world).add({ address, spec: defaultSpec }));
      assert.deepEqual([world.violations, world.holders(address).length], [[], 1], `seed ${seed}`);
    }
  });

  for (const fault of faults) {
    it(`the check notices when ${fault}`, async () => {
      for (let seed = 1; seed <= 200; seed++) if ((await play(seed, fault)).violations.length > 0) return;
      assert.fail('the fault went unnoticed');
    });
  }
});
