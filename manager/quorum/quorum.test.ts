import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createLog, Notifier, sleep, VirtualClock } from '../../proto/base/index.ts';
import type { LeaderlessPeriod } from '../../proto/gen/tallship/v1/LeaderlessPeriod.ts';
import type { ListProblemsResponseInput } from '../../proto/gen/tallship/v1/ListProblemsResponse.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { AppError, decode, encode } from '../../proto/rpc/index.ts';
import type { RaftStatus } from '../raft/index.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import { describeLoss, type LossContext } from './describe-loss.ts';
import { probeTimeoutMs, QuorumMonitor, type QuorumMonitorOptions } from './quorum-monitor.ts';
import { startOutageReport } from './report-outage.ts';

const log = createLog({ component: 'quorum', level: 'error' });
const ids = ['h1', 'h2', 'h3'];

/** The manager on h1, whose leader is h2 at first. `off` peers never answer, and `busy` ones only send Raft messages. */
class World {
  readonly clock = new VirtualClock();
  readonly peers = new Map<string, 'off' | 'busy' | 'old'>();
  readonly monitor: QuorumMonitor;
  stampMs = 0;
  readonly #changes = new Notifier<RaftStatus>();
  #leader: string | undefined = 'h2';

  constructor(t: TestContext) {
    const { clock } = this;
    const raft: QuorumMonitorOptions['raft'] = {
      status: () => this.#status(),
      onLeaderChange: (listener) => this.#changes.subscribe(listener),
      confirmTerm: async () => {
        if (this.#leader === undefined || this.peers.get(this.#leader) === 'off') await sleep(clock, 3000);
        if (this.#leader === undefined) throw new AppError('unavailable', 'not confirmed');
        return true;
      },
    };
    const ask: QuorumMonitorOptions['ask'] = async ({ nodeId }, signal) => {
      const state = this.peers.get(nodeId);
      if (state === undefined) return { hasRestarted: false, silentNodeIds: [] };
      if (state === 'old') throw new AppError('unsupported', 'unknown method');
      await sleep(clock, probeTimeoutMs, signal);
      throw new AppError('timeout', 'no answer');
    };
    const stamp = {
      initialMs: undefined,
      write: async (atMs: number) => void (this.stampMs = atMs),
    };
    this.monitor = new QuorumMonitor({ raft, ask, clock, log, stamp });
    t.after(() => this.monitor.stop());
  }

  lead(leader: string | undefined): void {
    this.#leader = leader;
    this.#changes.notify(this.#status());
  }

  #status(): RaftStatus {
    const members = ids.map((nodeId, raftId) => ({
      nodeId,
      raftId,
      voter: true,
      silentMs: this.peers.get(nodeId) === 'busy' ? 0 : Infinity,
    }));
    return {
      raftId: 0,
      members,
      leader: members.find(({ nodeId }) => nodeId === this.#leader),
    } as unknown as RaftStatus;
  }
}

test('a lost quorum is known two seconds after the leader is missed, and ends with the next leader', async (t) => {
  const world = new World(t);
  const { clock, monitor } = world;
  await clock.advance(10_000);
  assert.equal(await monitor.awaitVerdict(t.signal), undefined);
  world.peers.set('h2', 'off').set('h3', 'off');
  const [verdict, sinceMs] = [monitor.awaitVerdict(t.signal), clock.now()];
  world.lead(undefined);
  await clock.advance(2000);
  assert.deepEqual(await verdict, { sinceMs, voterIds: ids, silentIds: ['h2', 'h3'] });
  await clock.advance(58_000);
  assert.equal(world.stampMs, sinceMs - 1000);
  world.peers.delete('h3');
  await clock.advance(5000);
  assert.equal(monitor.loss, undefined);
  world.lead('h1');
  assert.deepEqual(monitor.period(), { ageMs: 65_000, hasRestarted: false, silentNodeIds: ['h2', 'h3'] });
});

for (const third of [undefined, 'busy', 'old'] as const) {
  test(`a slow election is no lost quorum, with a third manager that is ${third ?? 'idle'}`, async (t) => {
    const world = new World(t);
    const { clock, monitor } = world;
    world.peers.set('h2', 'off');
    if (third !== undefined) world.peers.set('h3', third);
    world.lead(undefined);
    for (let calls = 0; calls < 5; calls += 1)
      await Promise.all([assert.rejects(monitor.awaitVerdict(t.signal), { reason: 'noLeader' }), clock.advance(3000)]);
    await clock.advance(3000);
    assert.deepEqual(monitor.loss?.silentIds, ['h2']);
  });
}

async function createStore(clock = new VirtualClock()): Promise<Store> {
  const store = createMemoryStore({ now: () => clock.now() });
  await store.update((tx) => {
    tx.create('CLUSTER', { id: 'c', formatVersion: 6 });
    for (const id of [...ids, 'h4'])
      tx.create('NODE', {
        id,
        description: { hostname: id },
        status: { state: 'READY' },
        ...(id !== 'h4' && { spec: { role: 'MANAGER' }, manager: { voter: true } }),
      });
    const placement = { shop_web: ['h1', 'h2'], shop_db: ['h1'], blog_web: ['h3'], blog_job: ['h4'] };
    for (const [id, nodeIds] of Object.entries(placement)) {
      tx.create('SERVICE', { id, spec: { name: id, labels: { [stackLabel]: id.slice(0, 4) } } });
      const storage = { isFenced: id === 'shop_db' };
      for (const nodeId of nodeIds)
        tx.create('TASK', { serviceId: id, nodeId, desiredState: 'RUNNING', status: { state: 'RUNNING' }, storage });
    }
    tx.create('NOTIFY_TARGET', { id: 'chat', spec: { name: 'chat', type: 'json' } });
  });
  return store;
}

async function describe(
  given: Partial<LossContext> = {},
  silentIds = ['h2', 'h3'],
): Promise<NonNullable<ListProblemsResponseInput['problems']>[0]> {
  const context = { ownNodeId: 'h1', nowMs: 100_000, reports: [], stack: '', isVisible: () => true, ...given };
  const { problems } = describeLoss(
    (await createStore()).view(),
    { sinceMs: 10_000, voterIds: ids, silentIds },
    context,
  );
  return problems?.[0] ?? assert.fail();
}

test('the entry names the hosts, the services and its age, and suggests no recovery', async () => {
  const { title, cause = '', command, nodeIds, serviceIds = [], sinceMs } = await describe();
  assert.equal(sinceMs, 10_000);
  assert.equal(title, 'the managers have no quorum: no answer from h2, h3');
  assert.match(cause, /only cut off from h1.*: blog_web \(1 of 1\), shop_web \(1 of 2\)\. .* fenced: shop_db\. /);
  assert.deepEqual(
    [nodeIds, serviceIds.toSorted()],
    [
      ['h2', 'h3'],
      ['blog_web', 'shop_db', 'shop_web'],
    ],
  );
  assert.doesNotMatch(`${cause} ${command}`, /recover|force/);
  assert.match((await describe({}, ['h2'])).title ?? '', /no leader, although 2 of 3 managers answer/);
});

test('the entry names a service that was already waiting for its data on a lost host', async () => {
  const store = await createStore();
  await store.update((tx) => {
    for (const [id, nodeId] of Object.entries({ crm_db: 'h3', wiki_db: 'h1' })) {
      const task = { container: { mounts: [{ type: 'VOLUME', source: id, target: '/data' } as const] } };
      tx.create('VOLUME', { id, copies: [{ nodeId }] });
      tx.create('SERVICE', { id, spec: { name: id, replicas: 1, task } });
      tx.create('TASK', { serviceId: id, spec: task, desiredState: 'RUNNING', status: { state: 'PENDING' } });
    }
  });
  const context = { ownNodeId: 'h1', nowMs: 100_000, reports: [], stack: '', isVisible: () => true };
  const loss = { sinceMs: 10_000, voterIds: ids, silentIds: ['h2', 'h3'] };
  const { cause = '', serviceIds = [] } = describeLoss(store.view(), loss, context).problems?.[0] ?? assert.fail();
  assert.match(cause, /Already down, with data on those hosts: crm_db\. /);
  assert.ok(serviceIds.includes('crm_db'));
});

test('the entry names the domains of a service that needs a fenced one, and no others', async () => {
  const store = await createStore();
  await store.update((tx) => {
    for (const [name, env] of Object.entries({ store: ['DB=shop_db'], help: [] })) {
      const labels = { [stackLabel]: 'shop', 'tallship.domain': `${name}.test`, 'tallship.domain.port': '80' };
      tx.create('SERVICE', { id: name, spec: { name: `shop_${name}`, labels, task: { container: { env } } } });
    }
  });
  const context = { ownNodeId: 'h1', nowMs: 100_000, reports: [], stack: '', isVisible: () => true };
  const loss = { sinceMs: 10_000, voterIds: ids, silentIds: ['h2', 'h3'] };
  const { cause = '' } = describeLoss(store.view(), loss, context).problems?.[0] ?? assert.fail();
  assert.match(cause, /^Probably down: store.test\. /);
});

test('the entry names only the services that the caller asks for and may see', async () => {
  for (const given of [
    { stack: 'shop' },
    { isVisible: ({ id }) => id.startsWith('shop') },
  ] satisfies Partial<LossContext>[])
    assert.doesNotMatch(JSON.stringify(await describe(given)), /blog/);
});

test("the nodes' test packets tell a dead manager process from a dead host, and find dead workers", async () => {
  const paths = Object.entries({ h2: 'up', h3: 'down', h4: 'down' }).map(([peerNodeId, state]) => ({
    peerNodeId,
    state,
  }));
  const { cause = '', nodeIds } = await describe({
    reports: [decode('NodeReport', encode('NodeReport', { endMs: 99_000, paths }))],
  });
  assert.match(cause, /still reach h2,.* Also unreachable: h4\./);
  assert.doesNotMatch(cause, /shop_web/);
  assert.match(cause, /blog_job/);
  assert.deepEqual(nodeIds, ['h2', 'h3', 'h4']);
});

const restarted = (ageMs?: number): LeaderlessPeriod => ({
  ...(ageMs && { ageMs }),
  hasRestarted: true,
  silentNodeIds: [],
});
const survived = (ageMs: number, ...silentNodeIds: string[]): LeaderlessPeriod => ({
  ageMs,
  hasRestarted: false,
  silentNodeIds,
});
const outages: Record<string, [own: LeaderlessPeriod, peers: LeaderlessPeriod[], told?: RegExp]> = {
  'the survivor leads': [
    survived(90_000, 'h2', 'h3'),
    [restarted(92_000)],
    /^.* for 1m 30s: from \S+:25:10Z to \S+:26:40Z, .*from h2, h3;/,
  ],
  'a manager that was away for longer leads': [
    restarted(500_000),
    [survived(90_000, 'h1', 'h3')],
    /for 1m 30s: .*from h1, h3;/,
  ],
  'all managers were down': [restarted(90_000), [restarted(91_000)], /for 1m 30s: .*on h1, h2, h3 were down/],
  'an election': [survived(3000), [restarted(500_000)]],
  'a manager returns and takes over from a working leader': [restarted(500_000), [survived(0)]],
  'a new cluster': [restarted(), []],
};

for (const [name, [own, peers, told]] of Object.entries(outages)) {
  test(`targets hear of ${told ? 'an' : 'no'} outage: ${name}`, async () => {
    const clock = new VirtualClock();
    const store = await createStore(clock);
    await clock.advance(600_000);
    const report = startOutageReport({
      store,
      clock,
      log,
      monitor: { period: () => own, periodsOfPeers: async () => peers },
      detector: { recoverySince: () => 'recovered' },
    });
    await clock.advance(31_000);
    await report.stop();
    const queue = store.view().get('NOTIFY_TARGET', 'chat')?.queue ?? [];
    assert.deepEqual(
      queue.map(({ event }) => event),
      told ? ['started', 'ended'] : [],
    );
    if (told) assert.match(`${queue[0]?.title}: ${queue[0]?.cause}`, told);
  });
}

test('an outage ends with its announcement while a leader of 0.4.0 could take over', async () => {
  const clock = new VirtualClock();
  const store = await createStore(clock);
  await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion: 5 }));
  await clock.advance(600_000);
  const monitor = { period: () => restarted(90_000), periodsOfPeers: async () => [] };
  const detector = { recoverySince: () => 'recovering' as const };
  const report = startOutageReport({ store, clock, log, monitor, detector });
  await clock.advance(1000);
  await report.stop();
  const queue = store.view().get('NOTIFY_TARGET', 'chat')?.queue ?? [];
  assert.deepEqual(
    queue.map(({ event }) => event),
    ['started', 'ended'],
  );
});

test('the ending of an outage names the hosts that have rebooted without notice since it began', async () => {
  const clock = new VirtualClock();
  const store = await createStore(clock);
  const rejoin = (id: string): Promise<unknown> =>
    store.update((tx) => void tx.patch('NODE', id, { unannouncedRebootAtMs: tx.nowMs }));
  await rejoin('h3');
  await clock.advance(600_000);
  const monitor = { period: () => restarted(90_000), periodsOfPeers: async () => [] };
  const report = startOutageReport({ store, clock, log, monitor, detector: { recoverySince: () => 'recovered' } });
  await clock.advance(5000);
  for (const id of ['h1', 'h2']) await rejoin(id);
  await clock.advance(31_000);
  await report.stop();
  assert.match(store.view().get('NOTIFY_TARGET', 'chat')?.queue[1]?.cause ?? '', /; h1, h2 rebooted without notice/);
});
