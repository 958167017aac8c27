/** A new cluster's lease, which a volume's standby nodes renew while the leader does not. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { SimulatedHost } from '../../agent/host.ts';
import { installMachine } from '../../machine/hooks.ts';
import type { UserContext } from '../users.ts';
import type { Database } from './database.ts';
import type { Run } from './settle.ts';
import type { Setup } from './users.ts';

installMachine();
const { forgetVolume } = await import('../../../../manager/api/data/volumes.ts');
const { removeNode } = await import('../../../../manager/api/cluster/change-node.ts');
const { markRestored } = await import('../../../../manager/volumes/index.ts');
const { explainLastingLease } = await import('../../../../proto/model/cluster/standby-renewal.ts');
const { formatCapabilities } = await import('../../../../proto/model/cluster/format-version.ts');
const { holdsLease, leaseMsOf } = await import('../../../../proto/model/cluster/outage.ts');
const { request } = await import('../chaos.ts');
const { ask } = await import('../users.ts');
const { WholeCluster } = await import('../whole.ts');
const { ReplicatedRules } = await import('./rules.ts');
const { awaitCopies } = await import('./settle.ts');
const { createDatabase, label, labelsOf } = await import('./users.ts');

const defaults: Setup = {
  managers: 3,
  sources: ['data'],
  hasBackups: false,
  intervalMs: 1000,
  maxAgeMs: 300_000,
  copies: 2,
  failover: 'auto',
  isLabelledAtFirst: true,
  standbyRenewal: true,
};

class Scene {
  readonly run: Run;
  /** The database at the start. */
  readonly first: Database;
  readonly standbys: SimulatedHost[];

  static async start(
    changes: Partial<Setup> = {},
    prepare?: (hosts: readonly SimulatedHost[]) => void,
  ): Promise<Scene> {
    const setup = { ...defaults, ...changes };
    const rules: Run['rules'] = new ReplicatedRules(setup, () => cluster);
    const cluster: Run['cluster'] = new WholeCluster({ seed: 1, managers: 3, hosts: 3, databases: rules });
    prepare?.(cluster.hosts);
    await cluster.begin();
    request(cluster, createDatabase(setup));
    await awaitCopies({ cluster, rules, setup });
    // A new agent counts as having just renewed every lease.
    await cluster.managers.run(15_000);
    return new Scene({ cluster, rules, setup });
  }

  constructor(run: Run) {
    this.run = run;
    this.first = run.rules.current ?? assert.fail();
    const ids = this.view.get('REPLICATION', 'data')?.standbys.map(({ nodeId }) => nodeId) ?? [];
    this.standbys = run.cluster.hosts.filter(({ nodeId }) => ids.includes(nodeId));
  }

  get view() {
    return this.run.cluster.rules.view ?? assert.fail();
  }

  get owner(): SimulatedHost {
    return this.first.host;
  }

  get standby(): SimulatedHost {
    return this.standbys[0] ?? assert.fail();
  }

  get firstTask() {
    return this.view.get('TASK', this.first.task.id) ?? assert.fail();
  }

  get hasFailedOver(): boolean {
    return (this.run.rules.current?.host ?? this.owner) !== this.owner;
  }

  /** Also checks the rules of the random worlds, such as that one copy is in use and that the reported loss is at least the real one. */
  async wait(ms: number): Promise<void> {
    await this.run.cluster.managers.run(ms);
    assert.equal(this.run.cluster.managers.violation, undefined);
  }

  /** Switches off the leader, and so many managers in all. */
  loseManagers(count: number, durationMs: number): void {
    const { managers } = this.run.cluster;
    const leader = managers.leader() ?? assert.fail();
    for (const manager of [leader, ...managers.managers.filter((one) => one !== leader)].slice(0, count)) {
      managers.keepDown(manager, durationMs);
      manager.machine.powerOff();
    }
  }

  /** Runs a user's request on the leader. Returns the message of its error, or '' if it succeeds. */
  async act(action: (context: UserContext) => Promise<unknown>): Promise<string> {
    let outcome: string | undefined;
    this.run.cluster.ask(async (context) => {
      outcome = await action(context).then(
        () => '',
        (error: Error) => error.message,
      );
    });
    await this.wait(500);
    return outcome ?? assert.fail('the request has no answer');
  }
}

for (const [name, count, changes] of [
  ['a lost quorum', 2, {}],
  ['the loss of all managers, with two standbys', 3, { copies: 3 }],
  ['a lost quorum, with a fast failover', 2, { failover: 'fast' }],
] as const) {
  it(`a database outlasts ${name}`, async () => {
    const scene = await Scene.start(changes);
    scene.loseManagers(count, 90_000);
    await scene.wait(120_000);
    assert.deepEqual([scene.first.isRunning, holdsLease(scene.firstTask)], [true, true]);
  });
}

it('a database outlasts restarts of both agents while there is no quorum', async () => {
  const scene = await Scene.start();
  scene.loseManagers(2, 60_000);
  for (const host of [scene.owner, scene.standby]) {
    await scene.wait(15_000);
    host.restart(2000);
  }
  await scene.wait(60_000);
  assert.ok(scene.first.isRunning);
});

it('a database outlasts the loss of the leader together with its standby, and pauses of its agent', async () => {
  const scene = await Scene.start();
  scene.owner.pause(5000);
  await scene.wait(20_000);
  scene.loseManagers(1, 60_000);
  scene.standby.powerOff();
  await scene.wait(30_000);
  assert.ok(scene.first.isRunning);
});

it('a database outlasts a lease for which its node counts as down, although it reaches the leader', async () => {
  const scene = await Scene.start();
  scene.owner.cutFromManagers(true);
  await scene.wait(5000);
  scene.owner.inAgent(({ node }) => node.session.stop());
  scene.owner.cutFromManagers(false);
  await scene.wait(10_000);
  assert.deepEqual([scene.view.get('NODE', scene.owner.nodeId)?.status.state, scene.first.isRunning], ['DOWN', true]);
});

it('without a quorum, a database stops unless every standby answers', async () => {
  const scene = await Scene.start({ copies: 3 });
  scene.loseManagers(2, 60_000);
  await scene.wait(20_000);
  scene.standby.cut(true);
  await scene.wait(9000);
  assert.ok(!scene.first.isRunning);
});

it('a cluster without the setting keeps its lease, and only the leader renews it', async () => {
  const scene = await Scene.start({ standbyRenewal: false });
  assert.deepEqual([leaseMsOf(scene.firstTask), scene.firstTask.standbySets], [10_000, undefined]);
  scene.loseManagers(2, 60_000);
  await scene.wait(11_000);
  assert.ok(!scene.first.isRunning);
});

it('turning the setting off applies to a running task', async () => {
  const scene = await Scene.start();
  await scene.act(({ store }) =>
    store.update((tx) => {
      const { spec } = tx.get('CLUSTER', 'c') ?? assert.fail();
      tx.patch('CLUSTER', 'c', { spec: { ...spec, standbyRenewal: false } });
    }),
  );
  await scene.wait(10_000);
  assert.deepEqual(
    [leaseMsOf(scene.firstTask), scene.firstTask.standbySets?.sets.map(({ nodeIds }) => nodeIds)],
    [30_000, [[]]],
  );
  scene.loseManagers(2, 60_000);
  await scene.wait(31_000);
  assert.ok(!scene.first.isRunning);
});

it('the outage policy fence keeps the long lease, which no standby renews', async () => {
  const scene = await Scene.start();
  const { id, spec } = scene.view.byName('SERVICE', 'db') ?? assert.fail();
  const labels = { 'tallship.outage-policy': 'fence' };
  const task = { ...spec.task, forceUpdate: 1 };
  assert.equal(
    await scene.act((context) => ask(context, 'UPDATE', { service: { id, spec: { ...spec, labels, task } } })),
    '',
  );
  await scene.wait(20_000);
  const fenced = scene.run.rules.current ?? assert.fail();
  const stored = scene.view.get('TASK', fenced.task.id) ?? assert.fail();
  assert.deepEqual([leaseMsOf(stored), stored.standbySets], [30_000, undefined]);
  scene.loseManagers(2, 60_000);
  await scene.wait(31_000);
  assert.ok(!fenced.isRunning);
});

it('no standby renews a lease while one of them runs the previous release, so that one can still take over', async () => {
  const scene = await Scene.start({ copies: 3 });
  const [older = assert.fail(), other = assert.fail()] = scene.standbys;
  older.capabilities = older.capabilities.filter((one) => one !== formatCapabilities.at(-1));
  older.restart(500);
  await scene.wait(10_000);
  scene.owner.cutFromManagers(true);
  other.cutFromManagers(true);
  await scene.wait(20_000);
  assert.equal(scene.run.rules.current?.host, older);
});

for (const isLeaderLost of [false, true]) {
  it(`a database whose host is cut off${isLeaderLost ? ' as the leader fails' : ''} stops within the lease, and fails over within 18 s`, async () => {
    const scene = await Scene.start();
    scene.owner.cut(true);
    if (isLeaderLost) scene.loseManagers(1, 60_000);
    await scene.wait(9000);
    assert.ok(!scene.first.isRunning);
    await scene.wait(9000);
    assert.ok(scene.hasFailedOver);
  });
}

it('an owner that reaches only its standby runs until the leader has revoked its lease there', async () => {
  const scene = await Scene.start();
  scene.owner.cutFromManagers(true);
  await scene.wait(12_000);
  assert.ok(scene.first.isRunning);
  await scene.wait(18_000);
  assert.ok(scene.hasFailedOver);
});

for (const fault of ['restart', 'powerOff'] as const) {
  it(`a standby keeps its promise across a ${fault} during the revocation`, async () => {
    const scene = await Scene.start();
    scene.owner.cutFromManagers(true);
    await scene.wait(14_000);
    scene.standby[fault](200);
    await scene.wait(40_000);
    assert.ok(scene.hasFailedOver);
  });
}

it('an owner that returns to the leader during the revocation keeps its database', async () => {
  const scene = await Scene.start();
  scene.owner.cutFromManagers(true);
  await scene.wait(13_000);
  scene.owner.cutFromManagers(false);
  await scene.wait(30_000);
  assert.deepEqual([scene.first.isRunning, holdsLease(scene.firstTask)], [true, true]);
});

it('a standby that was added last renews too, and the first one no longer has to', async () => {
  const scene = await Scene.start();
  const setsOf = () => scene.firstTask.standbySets?.sets.map(({ nodeIds }) => nodeIds);
  assert.deepEqual(setsOf(), [[scene.standby.nodeId]]);
  request(scene.run.cluster, label(defaults, labelsOf({ ...defaults, copies: 3 })));
  await scene.wait(15_000);
  const others = scene.run.cluster.hosts.filter((host) => host !== scene.owner);
  assert.deepEqual(setsOf(), [others.map(({ nodeId }) => nodeId)]);
  scene.owner.cutFromManagers(true);
  scene.standby.cutFromManagers(true);
  await scene.wait(30_000);
  assert.equal(
    scene.run.rules.current?.host,
    others.find((host) => host !== scene.standby),
  );
});

it('the time for which a database may have run on beyond the leader counts toward max-age', async () => {
  const scene = await Scene.start({ maxAgeMs: 20_000 });
  for (const host of [scene.owner, scene.standby]) host.cutFromManagers(true);
  await scene.wait(60_000);
  assert.deepEqual([scene.first.isRunning, holdsLease(scene.firstTask)], [true, true]);
  scene.standby.cutFromManagers(false);
  await scene.wait(40_000);
  assert.equal(scene.run.rules.current, undefined);
  assert.match(
    scene.view.get('REPLICATION', 'data')?.failoverError ?? '',
    /may lack \d\ds of writes, and .*max-age is 20s/,
  );
});

it('the data of an owner that is lost with its standby is given up only on the word that its tasks have stopped', async () => {
  const scene = await Scene.start();
  for (const host of [scene.owner, scene.standby]) host.powerOff();
  await scene.wait(60_000);
  const forget = (tasksAreStopped: boolean) =>
    scene.act(({ store }) =>
      forgetVolume(store, { source: 'data', node: scene.owner.nodeId, tasksAreStopped }, 'user', () => []),
    );
  assert.match(await forget(false), /^db may still be running on h\d, .* add --tasks-are-stopped$/);
  assert.ok(holdsLease(scene.firstTask));
  // The database that starts next is empty, as the user has asked, which the rules of the random worlds do not expect.
  const { id, spec } = scene.view.byName('SERVICE', 'db') ?? assert.fail();
  await scene.act((context) => ask(context, 'UPDATE', { service: { id, spec: { ...spec, replicas: 0 } } }));
  assert.equal(await forget(true), '');
  await scene.wait(2000);
  assert.ok(!scene.view.list('TASK').some(holdsLease));
});

it('an owner that is lost with its standby is removed only by force, which ends its lease', async () => {
  const scene = await Scene.start();
  for (const host of [scene.owner, scene.standby]) host.powerOff();
  await scene.wait(30_000);
  const remove = (force: boolean) =>
    scene.act(({ store, raft }) =>
      store.update((tx) => {
        const node = tx.get('NODE', scene.owner.nodeId) ?? assert.fail();
        removeNode(tx, node, { action: 'DELETE', kind: 'NODE', object: node, force }, raft);
      }),
    );
  const advice = explainLastingLease(scene.firstTask, (id) => scene.view.get('NODE', id)) ?? '';
  assert.ok(advice.endsWith(`run \`tsctl node rm --force ${scene.owner.nodeId}\``), advice);
  assert.match(await remove(false), /^db may still be running on h\d, .* add --force$/);
  assert.equal(await remove(true), '');
  await scene.wait(2000);
  assert.ok(!scene.view.list('TASK').some(holdsLease));
});

it('a restored cluster, which lacks the task, gives up the copy of an owner that has not reconnected only on request', async () => {
  const scene = await Scene.start();
  scene.owner.cutFromManagers(true);
  await scene.wait(5000);
  await scene.act(({ store }) =>
    store.update((tx) => {
      tx.remove('TASK', scene.first.task.id);
      markRestored(tx);
    }),
  );
  await scene.wait(30_000);
  const request = { source: 'data', node: scene.owner.nodeId };
  assert.ok(scene.first.isRunning);
  assert.match(
    await scene.act(({ store }) => forgetVolume(store, request, 'user', () => [])),
    /^h\d has not reconnected since the cluster was restored, .* add --tasks-are-stopped$/,
  );
});

it('a standby is not promoted under a lease that it renews for a task of which the managers know nothing', async () => {
  const scene = await Scene.start();
  scene.owner.cutFromManagers(true);
  await scene.wait(5000);
  // `cluster recover` on a manager that lags behind can lose the task.
  await scene.act(({ store }) => store.update((tx) => tx.remove('TASK', scene.first.task.id)));
  await scene.wait(30_000);
  assert.ok(scene.hasFailedOver);
});
