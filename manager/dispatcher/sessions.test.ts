import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Metadata } from '@grpc/grpc-js';
import { createLog, VirtualClock } from '../../proto/base/index.ts';
import type { AgentMessage } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { AgentMessageInput } from '../../proto/gen/tallship/v1/AgentMessage.ts';
import type { ManagerMessageInput } from '../../proto/gen/tallship/v1/ManagerMessage.ts';
import { formatVersion } from '../../proto/model/cluster/format-version.ts';
import { decode, encode, type CallContext } from '../../proto/rpc/index.ts';
import { Store } from '../store/index.ts';
import { dispatcherService, LeaderHistory, startDispatcher, type Dispatcher } from './index.ts';
import { IngressState } from './routes/ingress-state.ts';

const peer = { nodeId: 'a', role: 'worker', clusterId: 'c' } as const;

/** What an agent sends, by hand. */
class Line implements AsyncIterable<AgentMessage> {
  readonly #messages: AgentMessage[] = [];
  #wake = (): void => undefined;

  send(message: AgentMessageInput): void {
    this.#messages.push(decode('AgentMessage', encode('AgentMessage', message)));
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<AgentMessage, undefined> {
    for (;;) {
      const message = this.#messages.shift();
      if (message !== undefined) yield message;
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}

describe('a session with an agent', () => {
  const clock = new VirtualClock();
  /** Writes that are on their way through the managers. */
  let underway: (() => void)[];
  let isSlow: boolean;
  let store: Store;
  let dispatcher: Dispatcher;
  let history: LeaderHistory;

  beforeEach(async () => {
    underway = [];
    isSlow = false;
    store = new Store({
      now: () => clock.now(),
      proposer: {
        async propose(data) {
          if (isSlow) await new Promise<void>((resolve) => underway.push(resolve));
          store.apply([{ data }]);
        },
      },
    });
    await store.update((tx) => {
      tx.create('CLUSTER', { id: 'c' });
      tx.create('NODE', { id: 'a', status: { state: 'READY' } });
      tx.create('NETWORK', { id: 'net', spec: { name: 'net', driver: 'overlay' } });
      const spec = { networks: [{ network: 'net' }] };
      tx.create('TASK', { id: 't', nodeId: 'a', spec, desiredState: 'RUNNING', status: { state: 'RUNNING' } });
    });
    const log = createLog({ component: 'test', level: 'fatal' });
    const isHostAlive = (): Promise<boolean> => Promise.resolve(false);
    history = new LeaderHistory({ store, clock, log, epoch: 0, confirmTerm: async () => true });
    dispatcher = startDispatcher({
      store,
      history,
      clock,
      log,
      isHostAlive,
      busAddresses: () => [],
    });
  });

  afterEach(async () => {
    isSlow = false;
    for (const commit of underway) commit();
    await dispatcher.stop();
    await history.stop();
  });

  const context: CallContext = { peer, signal: new AbortController().signal, metadata: new Metadata(), address: '' };

  function begin(
    write: (message: ManagerMessageInput) => Promise<void> = () => Promise.resolve(),
    hello: AgentMessageInput['hello'] = {},
  ): { line: Line; ended: Promise<unknown> } {
    const line = new Line();
    const stream = { write, [Symbol.asyncIterator]: () => line[Symbol.asyncIterator]() };
    line.send({ hello });
    const ended = dispatcher.service.Session(stream, context).then(
      () => 'ended',
      (error: unknown) => error,
    );
    return { line, ended };
  }

  it("passes on the node's MTU, also while a rebooted agent does not know it yet", async () => {
    await store.update((tx) => void tx.patch('CLUSTER', 'c', { formatVersion }));
    const { network } = store.view().get('NODE', 'a') ?? assert.fail();
    await store.update((tx) => void tx.patch('NODE', 'a', { network: { ...network, number: 1 } }));
    for (const [vtepAddress, description] of Object.entries({ '192.0.2.1': { dataPathMtu: 1450 }, '192.0.2.2': {} })) {
      begin(undefined, { vtepAddress, description });
      await setImmediate();
      const state = new IngressState();
      state.updateNodes(['a'], store.view());
      assert.partialDeepStrictEqual(state.nodes.get('nodes', 'a'), { dataPathMtu: 1450, network: { vtepAddress } });
    }
  });

  it('has the position with the welcome and the tasks, and not with a heartbeat response', async () => {
    const sent: ManagerMessageInput[] = [];
    const { line } = begin(async (message) => void sent.push(message));
    await setImmediate();
    const commands = sent.splice(0).filter(({ welcome, assignments }) => welcome ?? assignments?.tasks);
    assert.deepEqual(
      commands.map(({ position }) => position),
      [history.position(), history.position()],
    );
    for (let count = 0; count < 2; count += 1) line.send({ heartbeat: {} });
    await setImmediate();
    assert.deepEqual(Object.keys(sent.at(-1) ?? {}), ['heartbeat']);
  });

  it('is refused, like a lease and a rejoin, to a node that has seen a later state, and the node is not called down', async () => {
    const seen = { position: { epoch: 0, timelineId: 'lost', version: 1000 }, formerEpochs: [] };
    for (let attempt = 0; attempt < 60; attempt += 1) {
      const { ended } = begin(async () => assert.fail('the node was sent a message'), { seen });
      assert.match(String(await ended), /lacks changes that this node has seen/);
      await clock.advance(1000);
    }
    assert.equal(store.view().get('NODE', 'a')?.status.state, 'READY');
    await assert.rejects(dispatcher.service.RenewLease({ taskId: 't', seen }, context), { reason: 'historyBehind' });
    const follower = dispatcherService({
      dispatcher: () => undefined,
      leader: () => undefined,
      view: () => store.view(),
      needsVoteOf: () => true,
    });
    for (const service of [dispatcher.service, follower]) {
      const rejoin = service.CheckClaim({ address: '', takeOver: false, rejoin: true, seen }, context);
      await assert.rejects(rejoin, { reason: 'historyBehind' });
    }
  });

  it('ends when the node was called down though it was heard at the last moment, so that it begins anew', async () => {
    const { line, ended } = begin();
    await setImmediate();
    isSlow = true;
    await clock.advance(3500);
    assert.equal(underway.length, 1, 'the managers are told that the node is down');
    line.send({ heartbeat: {} });
    await setImmediate();
    for (const commit of underway.splice(0)) commit();
    await setImmediate();
    assert.equal(store.view().get('NODE', 'a')?.status.state, 'DOWN');
    assert.match(String(await Promise.race([ended, setImmediate('it goes on')])), /must reconnect/);
  });

  it('keeps a node ready while its heartbeats wait behind a slow write', async () => {
    const { line } = begin();
    await setImmediate();
    isSlow = true;
    line.send({ description: { hostname: 'renamed' } });
    await clock.advance(10_000);
    assert.equal(underway.length, 1, 'only the description is written');
    isSlow = false;
    for (const commit of underway.splice(0)) commit();
    await clock.advance(2900);
    assert.equal(store.view().get('NODE', 'a')?.status.state, 'READY');
    await clock.advance(600);
    assert.equal(store.view().get('NODE', 'a')?.status.state, 'DOWN');
  });

  it('does not begin any more when the dispatcher has stopped in the meantime', async () => {
    await store.update((tx) => void tx.patch('NODE', 'a', { status: { state: 'DOWN', message: '', address: '' } }));
    isSlow = true;
    const { ended } = begin();
    await setImmediate();
    void dispatcher.stop();
    for (const commit of underway.splice(0)) commit();
    await setImmediate();
    assert.match(String(await Promise.race([ended, setImmediate('it goes on')])), /is no longer the leader/);
  });

  it('says nothing about what the host has in its kernel before the host does', async () => {
    begin(() => new Promise(() => undefined));
    await setImmediate();
    assert.equal(dispatcher.acknowledgedVersion('net'), 0);
  });
});
