import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { after, before, describe, it } from 'node:test';
import type { TunnelFrame, TunnelFrameInput } from '../../../proto/gen/tallship/v1/TunnelFrame.ts';
import {
  createRoot,
  createSigningRequest,
  issueCertificate,
  type KeyAndCertificate,
} from '../../../proto/rpc/tls/certificates.ts';
import {
  connect,
  serve,
  TlsListener,
  type Client,
  type Credentials,
  type Duplex,
  type RpcServer,
} from '../../../proto/rpc/index.ts';
import type { Leadership, RaftStatus } from '../../raft/index.ts';
import { createMemoryStore, type Store } from '../../store/index.ts';
import { createControl, guardServices, LeaderClient } from '../index.ts';

async function issue(root: KeyAndCertificate, nodeId: string, role: 'worker' | 'manager'): Promise<Credentials> {
  const { key, signingRequest } = await createSigningRequest();
  const options = {
    root,
    signingRequest,
    nodeId,
    role,
    clusterId: 'c',
    nowMs: Date.now(),
    lifetimeMs: 3600_000,
  } as const;
  return { key, certificate: await issueCertificate(options), root: root.certificate };
}

/** An agent that echoes its input and closes when its caller does. */
class EchoAgent implements Duplex<TunnelFrame, TunnelFrameInput> {
  readonly #frames: TunnelFrame[] = [];
  #wake = Promise.withResolvers<void>();
  isClosed = false;

  async write({ data = '', end = false }: TunnelFrameInput): Promise<void> {
    this.#frames.push({ data: Buffer.from(data as Buffer), end, error: '' });
    this.#wake.resolve();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<TunnelFrame> {
    for (;;) {
      for (const frame of this.#frames.splice(0)) yield frame;
      await this.#wake.promise;
      this.#wake = Promise.withResolvers();
    }
  }

  close(): void {
    this.isClosed = true;
  }
}

type Listener = (leadership: Leadership) => void;

describe('a manager that does not lead', () => {
  const servers: RpcServer[] = [];
  const leaders: LeaderClient[] = [];
  const listeners = new Set<Listener>();
  const agents: EchoAgent[] = [];
  const addresses: string[] = [];
  let leading = 0;
  let refusing: string[] = [];
  let cannotWrite = false;
  let root: KeyAndCertificate;
  let store: Store;
  let client: Client<'Control'>;

  /**
   * Two managers share one state. `leading` is the leader's index, 2 if each believes that the other leads, or 3 if their
   * peers reject them.
   */
  const startManager = async (at: number): Promise<void> => {
    const credentials = await issue(root, `m${at}`, 'manager');
    const status = (): RaftStatus => {
      const leaderAt = leading === 2 ? 1 - at : leading;
      const refusal = leading === 3 ? 'it was removed' : undefined;
      const leader =
        refusal === undefined
          ? { raftId: leaderAt + 1, nodeId: `m${leaderAt}`, address: addresses[leaderAt] ?? '' }
          : undefined;
      const counters = { epoch: 1, term: 1, committed: 1, applied: 1, lastIndex: 1, snapshotIndex: 1 };
      const rest = { role: 'follower', diskFull: false, refusal, members: [], clusterId: 'c' } as const;
      return {
        ...counters,
        ...rest,
        raftId: at + 1,
        leading: leading === at,
        leader,
        ...(cannotWrite && { cannotWrite }),
      };
    };
    const raft = { status, linearizableRead: async () => undefined };
    const own = createControl({
      store,
      raft,
      openTunnel: async (nodeId) => {
        assert.equal(nodeId, 'w');
        const agent = new EchoAgent();
        agents.push(agent);
        return agent;
      },
      readLogs: () => assert.fail('no logs were due'),
      readMetrics: async () => `measured by m${at}`,
    });
    const onLeaderChange = (listener: Listener): (() => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    };
    const leader = new LeaderClient({ status, onLeaderChange }, () => credentials);
    leaders.push(leader);
    const server = await serve({
      address: '127.0.0.1:0',
      listener: new TlsListener(credentials),
      services: guardServices(
        { Control: own },
        { store, raft, leader, nodesAhead: () => (leading === at ? refusing : []) },
      ),
      onError: (_, error) => assert.fail(String(error)),
    });
    servers.push(server);
    addresses[at] = `127.0.0.1:${server.port}`;
  };

  before(async () => {
    root = await createRoot('c', Date.now());
    store = createMemoryStore();
    await store.update((tx) => {
      for (const id of ['m0', 'm1']) tx.create('NODE', { id, spec: { role: 'MANAGER' } });
      tx.create('NODE', { id: 'w', description: { hostname: 'worker' } });
    });
    await startManager(0);
    await startManager(1);
    client = connect('Control', { address: addresses[1] ?? '', credentials: await issue(root, 'm1', 'manager') });
  });

  after(async () => {
    client.close();
    for (const leader of leaders) leader.close();
    await Promise.all(servers.map((server) => server.stop(0)));
  });

  it('passes calls and streams on to the leader', async () => {
    leading = 0;
    const { node } = await client.get({ kind: 'NODE', reference: 'worker' });
    assert.equal(node?.id, 'w');
    const seen: string[] = [];
    for await (const event of client.watch({ kinds: ['NODE'] })) {
      seen.push(event.action);
      if (event.action === 'CAUGHT_UP') break;
    }
    assert.deepEqual(seen, ['CREATED', 'CREATED', 'CREATED', 'CAUGHT_UP']);
    await assert.rejects(client.get({ kind: 'NODE', reference: 'nobody' }), {
      code: 'notFound',
      message: 'node nobody not found',
    });
  });

  it("passes on the leader's warning about a change", async (t) => {
    leading = 0;
    refusing = ['wörker'];
    t.after(() => (refusing = []));
    const warnings: string[] = [];
    const secret = { spec: { name: 'key', data: Buffer.from('value') } };
    await client.change(
      { changes: [{ action: 'CREATE', object: { secret } }] },
      { onWarning: (text) => warnings.push(text) },
    );
    assert.match(warnings.join('\n'), /^this change may be lost.* wörker .*$/);
  });

  it('serves its own metrics, not those of the leader', async () => {
    leading = 0;
    assert.equal((await client.metrics({})).text, 'measured by m1');
  });

  for (const [name, at] of [
    ['directly', 1],
    ['through another manager', 0],
  ] as const) {
    it(`carries bytes to a node and back ${name}, until both sides are done`, async () => {
      leading = at;
      const tunnel = client.tunnel();
      await tunnel.write({ target: { node: 'worker' } });
      await tunnel.write({ data: Buffer.from('hello') });
      const received: string[] = [];
      for await (const frame of tunnel) {
        received.push(frame.end ? 'end' : frame.data.toString());
        if (frame.end) tunnel.end();
        else await tunnel.write({ end: true });
      }
      assert.deepEqual(received, ['hello', 'end']);
      assert.equal(agents.at(-1)?.isClosed, true);
    });
  }

  it('authorizes callers before forwarding, because the leader sees only a manager', async () => {
    leading = 0;
    const worker = connect('Control', { address: addresses[1] ?? '', credentials: await issue(root, 'w', 'worker') });
    await assert.rejects(worker.get({ kind: 'NODE', reference: 'w' }), { code: 'forbidden' });
    await assert.rejects(
      async () => {
        for await (const _ of worker.watch({})) assert.fail('no event was due');
      },
      { code: 'forbidden' },
    );
    worker.close();
  });

  it('aborts calls to a dead leader as soon as another is elected', async () => {
    const dead = createServer();
    dead.listen(0, '127.0.0.1');
    await once(dead, 'listening');
    const [address = ''] = addresses;
    addresses[0] = `127.0.0.1:${(dead.address() as AddressInfo).port}`;
    leading = 0;
    const asked = client.get({ kind: 'NODE', reference: 'w' });
    const [socket] = (await once(dead, 'connection')) as [Socket];
    addresses[0] = address;
    const leader = { raftId: 2, nodeId: 'm1', address: addresses[1] ?? '' };
    for (const listener of listeners) listener({ term: 2, leading: true, leader });
    await assert.rejects(asked, { code: 'unavailable', message: /the leader changed/ });
    socket.destroy();
    dead.close();
  });

  it('goes on with the watches that it began as the leader, unless it cannot write', async (t) => {
    leading = 1;
    const events = client.watch({ kinds: ['CONFIG'] })[Symbol.asyncIterator]();
    assert.equal((await events.next()).value?.action, 'CAUGHT_UP');
    leading = 0;
    const follow = (): void => {
      const leader = { raftId: 1, nodeId: 'm0', address: addresses[0] ?? '' };
      for (const listener of listeners) listener({ term: 3, leading: false, leader });
    };
    follow();
    await store.update((tx) => void tx.create('CONFIG', { spec: { name: 'later' } }));
    assert.equal((await events.next()).value?.action, 'CREATED');
    cannotWrite = true;
    t.after(() => (cannotWrite = false));
    follow();
    await assert.rejects(events.next(), { code: 'unavailable', message: /cannot write to its disk/ });
  });

  it('does not forward in a loop when two managers name each other as leader', async () => {
    leading = 2;
    await assert.rejects(client.get({ kind: 'NODE', reference: 'w' }), { code: 'unavailable', message: /no leader/ });
  });

  it('reports its removal instead of suggesting a retry', async () => {
    leading = 3;
    await assert.rejects(client.get({ kind: 'NODE', reference: 'w' }), {
      code: 'failedPrecondition',
      message: 'this manager is rejected by its peers: it was removed',
    });
  });
});
