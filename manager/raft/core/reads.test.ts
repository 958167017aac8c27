import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  createMessage,
  decodeConfChange,
  emptyConfState,
  MemoryStorage,
  RawNode,
  type ConfChange,
  type ReadOnlyMode,
} from './index.ts';

const electionTicks = 10;
const nothing = new Uint8Array(0);

/** A node in a cluster without clock drift. */
class Host {
  readonly id: number;
  readonly storage: MemoryStorage;
  readonly reads: number[] = [];
  readonly #readOnly: ReadOnlyMode;
  node: RawNode;

  constructor(id: number, voters: readonly number[], readOnly: ReadOnlyMode) {
    this.id = id;
    this.#readOnly = readOnly;
    this.storage = new MemoryStorage({
      metadata: { index: 1, term: 1, confState: { ...emptyConfState, voters } },
      data: nothing,
    });
    this.storage.setHardState({ term: 1, vote: 0, commit: 1 });
    this.node = this.#boot();
  }

  #boot(): RawNode {
    return new RawNode({
      id: this.id,
      storage: this.storage,
      // Higher IDs campaign sooner.
      random: () => 0.9 / this.id,
      electionTicks,
      heartbeatTicks: 1,
      inflightMessagesMax: 10,
      checkQuorum: true,
      preVote: true,
      readOnly: this.#readOnly,
    });
  }

  restart(): void {
    this.node = this.#boot();
  }

  work(): ReturnType<RawNode['ready']>['messages'] {
    const ready = this.node.ready();
    this.storage.append(ready.entries);
    if (ready.hardState !== undefined) this.storage.setHardState(ready.hardState);
    for (const read of ready.readStates) this.reads.push(read.index);
    for (const entry of ready.committedEntries) {
      const change = decodeConfChange(entry);
      if (change !== undefined) this.node.applyConfChange(change);
    }
    this.node.advance();
    return ready.messages;
  }
}

class Cluster {
  readonly hosts: readonly [Host, Host, ...Host[]];
  /** Isolated hosts. */
  readonly cutOff = new Set<Host>();
  #contexts = 0;

  /** The first one leads. */
  constructor(readOnly: ReadOnlyMode, size = 3) {
    const voters = Array.from({ length: size }, (_, at) => at + 1);
    const create = (id: number): Host => new Host(id, voters, readOnly);
    this.hosts = [create(1), create(2), ...voters.slice(2).map(create)];
    this.tick(electionTicks);
    const [first] = this.hosts;
    while (first.node.role !== 'leader') {
      first.node.campaign();
      this.settle();
    }
  }

  settle(): void {
    for (let host = this.#findBusy(); host !== undefined; host = this.#findBusy()) {
      for (const message of host.work()) {
        const receiver = this.hosts.find(({ id }) => id === message.to);
        if (receiver === undefined || this.cutOff.has(host) || this.cutOff.has(receiver)) continue;
        receiver.node.step(message);
      }
    }
  }

  #findBusy(): Host | undefined {
    return this.hosts.find(({ node }) => node.hasReady());
  }

  tick(count = 1): void {
    for (let done = 0; done < count; done += 1) {
      for (const { node } of this.hosts) node.tick();
      this.settle();
    }
  }

  /** The result of a read, if it is served immediately. */
  read(host: Host): number | undefined {
    host.reads.length = 0;
    this.#contexts += 1;
    host.node.readIndex(Uint8Array.of(this.#contexts));
    this.settle();
    return host.reads[0];
  }
}

describe('a lease for reads', () => {
  it('expires before a successor can be elected', () => {
    for (let age = 0; age < 2 * electionTicks; age += 1) {
      const cluster = new Cluster('leaseBased');
      const [old] = cluster.hosts;
      cluster.read(old);
      cluster.tick(age);
      cluster.read(old);
      cluster.cutOff.add(old);
      assert.equal(cluster.read(old), old.node.committed, 'it has a lease');
      while (cluster.hosts.every((host) => host === old || host.node.role !== 'leader')) cluster.tick();
      assert.equal(cluster.read(old), undefined);
    }
  });

  it('is void after a leadership transfer starts', () => {
    const cluster = new Cluster('leaseBased');
    const [old, next] = cluster.hosts;
    cluster.read(old);
    old.node.transferLeader(next.id);
    const order = old.work();
    cluster.cutOff.add(old);
    for (const message of order) if (message.to === next.id) next.node.step(message);
    cluster.settle();
    assert.equal(next.node.role, 'leader');
    assert.equal(cluster.read(old), undefined);
  });

  it('binds a follower that restarts or sees a higher term', () => {
    for (const forget of [
      (host: Host): void => host.restart(),
      ({ id, node }: Host): void =>
        void node.step(createMessage({ type: 'preVoteResponse', from: 3, to: id, term: 7, reject: true })),
    ]) {
      const cluster = new Cluster('leaseBased');
      const [leader, follower, other] = cluster.hosts;
      cluster.tick(electionTicks - 1);
      cluster.read(leader);
      cluster.cutOff.add(leader);
      forget(follower);
      assert.equal(follower.node.leader, 0);
      const request = { type: 'vote', from: other?.id ?? 0, to: follower.id, term: 7, index: 99, logTerm: 6 } as const;
      assert.equal(follower.node.step(createMessage(request)), 'ignored');
      assert.equal(follower.node.campaign(), 'ignored');
    }
  });
});

function removalOf({ id }: Host): ConfChange {
  return { version: 1, transition: 'auto', steps: [{ operation: 'remove', node: id }], context: nothing };
}

describe('reads that wait for heartbeats', () => {
  it('are not served by a removed leader without the remaining voter', () => {
    const cluster = new Cluster('safe', 2);
    const [removed, last] = cluster.hosts;
    removed.node.proposeConfChange(removalOf(removed));
    cluster.settle();
    assert.equal(removed.node.role, 'leader');
    assert.equal(cluster.read(removed), removed.node.committed);
    cluster.cutOff.add(removed);
    last.node.forgetLeader();
    last.node.campaign();
    cluster.settle();
    assert.ok(last.node.committed > removed.node.committed);
    assert.equal(cluster.read(removed), undefined);
  });

  it('are answered when their leader remains alone', () => {
    const cluster = new Cluster('safe', 2);
    const [leader, other] = cluster.hosts;
    leader.node.proposeConfChange(removalOf(other));
    const sent = leader.work();
    leader.node.readIndex(Uint8Array.of(1));
    for (const message of sent) other.node.step(message);
    const answers = other.work();
    cluster.cutOff.add(other);
    for (const message of answers) leader.node.step(message);
    cluster.settle();
    assert.deepEqual(leader.reads, [leader.node.committed - 1]);
  });

  it('are limited in number', () => {
    const cluster = new Cluster('safe');
    const [leader] = cluster.hosts;
    const ask = (number: number): string => leader.node.readIndex(Uint8Array.of(number >> 8, number % 256));
    let count = 0;
    while (ask(count) === 'accepted') count += 1;
    assert.equal(ask(count), 'readQueueFull');
    cluster.settle();
    assert.equal(leader.reads.length, count);
    assert.equal(ask(count), 'accepted');
  });
});
