import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import type { ChangeInput } from '../../proto/gen/tallship/v1/Change.ts';
import type { WatchEvent } from '../../proto/gen/tallship/v1/WatchEvent.ts';
import type { StoredObject } from '../../proto/model/index.ts';
import { decode, encode, type CallContext } from '../../proto/rpc/index.ts';
import type { RaftMemberStatus, RaftStatus } from '../raft/index.ts';
import { createMemoryStore, type Store } from '../store/index.ts';
import { guarded } from '../testing/guarded.ts';
import { createControl } from './index.ts';

const local: CallContext = {
  peer: 'local',
  signal: new AbortController().signal,
  metadata: new Metadata(),
  address: 'unix:',
};

function member(raftId: number, reachable: boolean): RaftMemberStatus {
  const progress = { state: 'replicate', match: 1, reachable } as const;
  return { raftId, nodeId: `m${raftId}`, address: '', voter: true, joining: false, silentMs: 0, progress };
}

const image = { task: { container: { image: 'web' } } };

describe('control', () => {
  let store: Store;
  let control: ReturnType<typeof createControl>;
  let members: RaftMemberStatus[];

  const change = async (...changes: ChangeInput[]): Promise<StoredObject[]> => {
    const request = decode('ChangeRequest', encode('ChangeRequest', { changes }));
    return decode('ObjectList', encode('ObjectList', await control.Change(request, local))).objects;
  };

  beforeEach(() => {
    store = createMemoryStore();
    members = [member(1, true)];
    const status = (): RaftStatus => ({
      raftId: 1,
      clusterId: 'c',
      epoch: 0,
      term: 1,
      role: 'leader',
      leading: true,
      leader: { raftId: 1, nodeId: 'm1', address: '' },
      committed: 0,
      applied: 0,
      lastIndex: 0,
      snapshotIndex: 0,
      diskFull: false,
      refusal: undefined,
      members,
    });
    control = createControl({
      store,
      raft: {
        status,
        linearizableRead: async () => undefined,
      },
      openTunnel: async () => assert.fail('no tunnel was due'),
      readLogs: () => assert.fail('no logs were due'),
      readMetrics: () => assert.fail('no metrics were due'),
    });
  });

  it('stores a stack in one transaction, resolving names in any order', async () => {
    const spec = {
      name: 'web',
      task: { container: { image: 'web', secrets: [{ source: 'key' }] }, networks: [{ network: 'front' }] },
    };
    const [service, network] = await change(
      { action: 'CREATE', object: { service: { spec } } },
      { action: 'CREATE', object: { network: { spec: { name: 'front' } } } },
      { action: 'CREATE', object: { secret: { spec: { name: 'key', data: Buffer.from('x') } } } },
    );
    assert.equal(store.view().version, 1);
    assert.equal(service?.service?.spec.task.networks[0]?.network, network?.network?.id);
    assert.equal(network?.network?.spec.driver, 'overlay');
    const secret = await control.Get({ kind: 'SECRET', reference: 'key' }, local);
    assert.equal(secret.secret?.spec?.data?.length, 0);
  });

  it('runs the checks of a plan on submission too', async () => {
    await store.update((tx) => tx.create('CLUSTER', { formatVersion: 3 }));
    const input = { stack: 's', requestId: '1', desired: { externalVolumes: ['data'] } };
    const request = decode('SubmitDeploymentRequest', encode('SubmitDeploymentRequest', input));
    await assert.rejects(control.SubmitDeployment(request, local), /external volume data does not exist/);
    assert.equal(store.view().count('DEPLOYMENT'), 0);
  });

  it('reports an invalid change and stores nothing', async () => {
    const networks = [{ network: 'nowhere' }];
    await assert.rejects(
      change(
        { action: 'CREATE', object: { config: { spec: { name: 'c', data: Buffer.from('x') } } } },
        { action: 'CREATE', object: { service: { spec: { name: 'web', task: { ...image.task, networks } } } } },
      ),
      { code: 'invalid', message: /service web uses network nowhere, which does not exist/ },
    );
    assert.equal(store.view().version, 0);
  });

  it('refuses to remove objects in use, but removes an entire stack', async () => {
    const networks = [{ network: 'front' }];
    const [network, service] = await change(
      { action: 'CREATE', object: { network: { spec: { name: 'front' } } } },
      { action: 'CREATE', object: { service: { spec: { name: 'web', task: { ...image.task, networks } } } } },
    );
    const removeNetwork: ChangeInput = { action: 'DELETE', object: { network: { id: network?.network?.id ?? '' } } };
    await assert.rejects(change(removeNetwork), { code: 'failedPrecondition', message: /front is used by web/ });
    await store.update((tx) =>
      tx.create('TASK', { serviceId: 'x', spec: { networks: [{ network: network?.network?.id ?? '' }] } }),
    );
    const [gone] = await change(removeNetwork, { action: 'DELETE', object: { service: { id: 'web' } } });
    assert.equal(gone?.network?.removing, true);
    assert.equal(store.view().get('SERVICE', service?.service?.id ?? '')?.removing, true);
    // Its name is free again at once.
    await change({ action: 'CREATE', object: { network: { spec: { name: 'front' } } } });
  });

  it('keeps the spec before an update, and swaps both on a rollback', async () => {
    const [first] = await change({ action: 'CREATE', object: { service: { spec: { name: 'web', ...image } } } });
    const service = first?.service;
    assert.ok(service);
    // Another component writes into the object: no conflict for a user who has read it before.
    await store.update((tx) => tx.patch('SERVICE', service.id, { virtualAddresses: [] }));
    const spec = { ...service.spec, replicas: 3, labels: { a: 'b' } };
    const [updated] = await change({ action: 'UPDATE', object: { service: { ...service, spec } } });
    assert.deepEqual([updated?.service?.spec.replicas, updated?.service?.previousSpec?.replicas], [3, 0]);
    await assert.rejects(
      change({ action: 'UPDATE', object: { service: { ...service, spec: { ...spec, replicas: 4 } } } }),
      {
        code: 'conflict',
      },
    );
    const [back] = await change({ action: 'ROLLBACK', object: { service: { id: 'web' } } });
    assert.deepEqual([back?.service?.spec.replicas, back?.service?.previousSpec?.replicas], [0, 3]);
    assert.ok((back?.service?.specVersion ?? 0) > (updated?.service?.specVersion ?? 0));
    assert.deepEqual([updated?.service?.update.state, back?.service?.update.state], ['UPDATE_NONE', 'ROLLING_BACK']);
  });

  it('scales without a new spec, and refuses an update that has missed the new count', async () => {
    const [first] = await change({ action: 'CREATE', object: { service: { spec: { name: 'scaled', ...image } } } });
    const service = first?.service ?? assert.fail();
    const update = (fields: object): ReturnType<typeof change> =>
      change({ action: 'UPDATE', object: { service: { ...service, spec: { ...service.spec, ...fields } } } });
    const scaled = (await update({ replicas: 3 }))[0]?.service;
    assert.deepEqual(
      [scaled?.spec.replicas, scaled?.specVersion, scaled?.previousSpec],
      [3, service.specVersion, service.spec],
    );
    await assert.rejects(update({ labels: { a: 'b' } }), { code: 'conflict' });
  });

  it('knows which networks carry published ports, and which stand alone', async () => {
    await store.update((tx) => {
      for (const name of ['host', 'bridge']) tx.create('NETWORK', { id: name, spec: { name, driver: name } });
    });
    const create = (names: string[], ports: { targetPort: number }[]): Promise<unknown> => {
      const task = { ...image.task, networks: names.map((network) => ({ network })) };
      return change({ action: 'CREATE', object: { service: { spec: { name: 'web', task, ports } } } });
    };
    await assert.rejects(create(['host'], [{ targetPort: 80 }]), /remove the ports/);
    await assert.rejects(create(['host', 'bridge'], []), /cannot join network host together/);
    await create(['bridge'], [{ targetPort: 80 }]);
  });

  it('refuses bandwidth limits that no node could enforce', async () => {
    await store.update((tx) => {
      for (const name of ['host', 'macvlan']) tx.create('NETWORK', { id: name, spec: { name, driver: name } });
    });
    const limits = { outboundBitsPerSecond: 1e6 };
    const create = (task: object): Promise<unknown> =>
      change({ action: 'CREATE', object: { service: { spec: { name: 'web', task: { ...image.task, ...task } } } } });
    for (const network of ['host', 'macvlan'])
      await assert.rejects(create({ limits, networks: [{ network }] }), /web: bandwidth cannot be limited on network/);
    await assert.rejects(create({ limits: { inboundBitsPerSecond: 8 } }), /8bit is outside the range/);
    await assert.rejects(create({ reservations: limits }), /can be limited, but not reserved/);
    await create({ limits });
  });

  it('refuses subnets that overlap a network or hold a node', async () => {
    await store.update((tx) =>
      tx.create('NODE', { status: { address: '192.168.5.2' }, description: { hostname: 'a' } }),
    );
    const create = (name: string, cidr: string): Promise<unknown> =>
      change({ action: 'CREATE', object: { network: { spec: { name, subnets: [{ cidr }] } } } });
    await create('a', '10.1.0.0/16');
    await assert.rejects(create('b', '10.1.2.0/24'), /overlaps 10\.1\.0\.0\/16 of network a/);
    await assert.rejects(create('b', '192.168.0.0/16'), /address 192\.168\.5\.2 of node a/);
  });

  it('keeps one manager under concurrent demotions', async () => {
    members = [member(1, true), member(2, true)];
    await store.update((tx) => {
      tx.create('CLUSTER', { id: 'c' });
      for (const id of ['m1', 'm2']) tx.create('NODE', { id, spec: { role: 'MANAGER' }, manager: { voter: true } });
    });
    const demote = (id: string): Promise<unknown> =>
      change({ action: 'UPDATE', object: { node: { id, spec: { role: 'WORKER' } } } });
    const outcomes = await Promise.allSettled([demote('m1'), demote('m2')]);
    assert.deepEqual(
      outcomes.map(({ status }) => status),
      ['fulfilled', 'rejected'],
    );
    assert.equal(store.view().get('NODE', 'm2')?.spec.role, 'MANAGER');
  });

  it('guards the quorum, and nodes that are up', async () => {
    members = [member(1, true), member(2, true), member(3, false)];
    await store.update((tx) => {
      for (const id of ['m1', 'm2', 'm3'])
        tx.create('NODE', { id, spec: { role: 'MANAGER' }, manager: { voter: true } });
      tx.create('NODE', { id: 'w', status: { state: 'READY' }, description: { hostname: 'w' } });
    });
    const demote = (id: string): ChangeInput => ({
      action: 'UPDATE',
      object: { node: { id, spec: { role: 'WORKER' } } },
    });
    const isForced = (id: string): boolean | undefined => store.view().get('NODE', id)?.demotedByForce;
    await assert.rejects(change(demote('m2')), { message: /only 1 of 2 managers would be reachable/ });
    await change(demote('m3'));
    assert.equal(isForced('m3'), false);
    // Its removal from Raft is pending, so a forced demotion is not a no-op.
    await change({ ...demote('m3'), force: true });
    assert.equal(isForced('m3'), true);
    await change({ ...demote('m2'), force: true });
    assert.equal(isForced('m2'), true);
    await assert.rejects(change({ ...demote('m1'), force: true }), /last voting manager; promote another/);
    await store.update((tx) => tx.create('NODE', { id: 'm4', spec: { role: 'MANAGER' } }));
    await assert.rejects(change(demote('m1')), /last voting manager; wait until m4 has joined/);
    await change({ action: 'UPDATE', object: { node: { id: 'm2', spec: { role: 'MANAGER' } } } });
    assert.equal(isForced('m2'), false);
    const former = { id: 'former', status: { state: 'DOWN' }, description: { hostname: 'w' } } as const;
    await store.update((tx) => tx.create('NODE', former));
    await assert.rejects(
      change({ action: 'DELETE', object: { node: { id: 'w' } } }),
      /node w is up.*\. To remove its old entry, which is down: tsctl node rm former$/,
    );
    await change({ action: 'DELETE', object: { node: { id: 'w' } }, force: true });
  });

  it('removes a manager only when it is lost, and by force', async () => {
    members = [member(1, true), member(2, true), member(3, false)];
    await store.update((tx) => {
      for (const id of ['m1', 'm2', 'm3']) tx.create('NODE', { id, spec: { role: 'MANAGER' }, manager: {} });
    });
    const remove = (id: string, force: boolean): Promise<unknown> =>
      change({ action: 'DELETE', object: { node: { id } }, force });
    await assert.rejects(remove('m2', true), /m2 is a manager; demote it first: tsctl node demote m2$/);
    await assert.rejects(remove('m3', false), /demote it first: .*; or, if it is lost .*: tsctl node rm --force m3$/);
    await remove('m3', true);
    assert.equal(store.view().get('NODE', 'm3'), undefined);
  });

  it('finds objects by ID, ID prefix and name, and reports ambiguity', async () => {
    await store.update((tx) => {
      tx.create('NODE', { id: 'abcd1', description: { hostname: 'one' } });
      tx.create('NODE', { id: 'abcd2', description: { hostname: 'two' } });
      tx.create('NODE', { id: 'old', description: { hostname: 'two' }, status: { state: 'DOWN' } });
    });
    const get = async (reference: string): Promise<string | undefined> =>
      (await control.Get({ kind: 'NODE', reference }, local)).node?.id;
    assert.deepEqual([await get('two'), await get('abcd1')], ['abcd2', 'abcd1']);
    await assert.rejects(get('abcd'), { code: 'invalid', message: /abcd1, abcd2/ });
    await assert.rejects(get('three'), { code: 'notFound', message: 'node three not found' });
  });

  it('lets workers and strangers do nothing', async () => {
    const request = { kind: 'NODE', reference: 'x' } as const;
    control = guarded({ Control: control }, store).Control;
    await assert.rejects(control.Get(request, { ...local, peer: undefined }), { code: 'unauthenticated' });
    const peer = { nodeId: 'w', clusterId: 'c', role: 'worker' } as const;
    await assert.rejects(control.Get(request, { ...local, peer }), { code: 'forbidden' });
    // A demoted node that still has a manager certificate.
    await assert.rejects(control.Get(request, { ...local, peer: { ...peer, role: 'manager' } }), { code: 'forbidden' });
  });

  it('watches from the present state on', async () => {
    await change({ action: 'CREATE', object: { service: { spec: { name: 'web', ...image } } } });
    const abort = new AbortController();
    const request = decode('WatchRequest', encode('WatchRequest', { kinds: ['SERVICE'] }));
    const seen: string[] = [];
    for await (const event of control.Watch(request, { ...local, signal: abort.signal }) as AsyncIterable<WatchEvent>) {
      seen.push(event.action);
      if (event.action === 'CAUGHT_UP') void change({ action: 'DELETE', object: { service: { id: 'web' } } });
      if (event.action === 'UPDATED') abort.abort();
    }
    assert.deepEqual(seen, ['CREATED', 'CAUGHT_UP', 'UPDATED']);
    assert.equal(
      (await control.List({ ...request, kind: 'CLUSTER', ids: [], names: [], labels: [] }, local)).objects?.length,
      0,
    );
  });
});
