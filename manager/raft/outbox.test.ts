import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { createMessage, type Message, type RawNode } from './core/index.ts';
import { commitHoldMs, heldBytesMax, holdMs, Outbox } from './outbox.ts';
import { Cores } from './testing/cores.ts';

/** A leader behind an outbox. Followers respond at once, the lower ID first. */
class Leader {
  readonly cores = new Cores();
  readonly core: RawNode = this.cores.get(1);
  readonly silent = new Set<number>();
  readonly outbox: Outbox;
  readonly #test: TestContext;
  readonly #queue: Message[] = [];
  #sent: Message[] = [];
  #reads = 0;

  constructor(test: TestContext) {
    this.#test = test;
    test.mock.timers.enable({ apis: ['setTimeout'] });
    this.outbox = new Outbox({
      isSpare: (message) => this.core.isSpare(message),
      send: (message) => this.#queue.push(message),
      flush: () => undefined,
    });
  }

  write(bytes = 1): void {
    this.core.propose(new Uint8Array(bytes));
    this.post(this.cores.take(1));
  }

  read(): void {
    this.core.readIndex(Uint8Array.of((this.#reads += 1)));
    this.post(this.cores.take(1));
  }

  wait(ms: number): void {
    this.#test.mock.timers.tick(ms);
    this.post([]);
  }

  post(messages: readonly Message[]): void {
    for (const message of messages) this.outbox.send(message);
    this.outbox.flush();
    const sent = this.#queue.splice(0);
    this.#sent.push(...sent);
    const responses = sent.flatMap((message) => (this.silent.has(message.to) ? [] : this.cores.step(message)));
    if (responses.length > 0) this.post(responses.flatMap((response) => this.cores.step(response)));
  }

  /** The messages since the last call: receiver, type, and the number of entries or the read. */
  takeSent(): string[] {
    const sent = this.#sent;
    this.#sent = [];
    return sent.map(({ to, type, entries, context }) => `${to} ${type} ${context[0] ?? entries.length}`);
  }
}

/** Follower 3 is spare, and has been sent everything but the commit index. */
function busyLeader(test: TestContext): Leader {
  const leader = new Leader(test);
  leader.write();
  leader.read();
  leader.takeSent();
  return leader;
}

describe("the leader's outbox", () => {
  it('sends an occasional write to all followers at once, and its commit later', (test) => {
    const leader = new Leader(test);
    for (let count = 0; count < 2; count += 1) {
      leader.write();
      assert.deepEqual(leader.takeSent(), ['2 append 1', '3 append 1']);
      leader.wait(commitHoldMs);
      assert.deepEqual(leader.takeSent(), ['2 append 0', '3 append 0']);
      assert.equal(leader.cores.get(3).committed, leader.core.lastIndex);
    }
  });

  it('commits consecutive writes with one message each, and sends the other follower a batch', (test) => {
    const leader = busyLeader(test);
    for (let round = 0; round < 2; round += 1) {
      for (let count = 0; count < 3; count += 1) leader.write();
      assert.equal(leader.core.committed, leader.core.lastIndex);
      assert.deepEqual(leader.takeSent(), ['2 append 1', '2 append 1', '2 append 1']);
      leader.wait(holdMs);
      assert.deepEqual(
        leader.takeSent().filter((sent) => sent !== '2 append 0'),
        ['3 append 3'],
      );
      assert.equal(leader.cores.get(3).committed, leader.core.lastIndex);
    }
  });

  it('confirms consecutive reads with one follower, and asks the other only for the last', (test) => {
    const leader = busyLeader(test);
    leader.read();
    leader.read();
    assert.deepEqual(leader.takeSent(), ['2 heartbeat 2', '2 heartbeat 3']);
    leader.wait(holdMs);
    assert.deepEqual(leader.takeSent(), ['3 heartbeat 3']);
  });

  it('turns to the other follower when the first stops responding', (test) => {
    const leader = busyLeader(test);
    leader.silent.add(2);
    leader.write();
    leader.read();
    assert.equal(leader.core.committed, leader.core.lastIndex - 1);
    leader.wait(holdMs);
    assert.equal(leader.core.committed, leader.core.lastIndex);
    leader.takeSent();
    leader.write();
    leader.read();
    assert.deepEqual(leader.takeSent(), ['3 append 1', '3 heartbeat 3']);
  });

  it("sends held entries before the response to a follower's read", (test) => {
    const leader = busyLeader(test);
    leader.write();
    const follower = leader.cores.get(3);
    follower.readIndex(Uint8Array.of(99));
    leader.post(leader.cores.take(3).flatMap((request) => leader.cores.step(request)));
    assert.deepEqual(leader.takeSent().slice(-2), ['3 append 1', '3 readIndexResponse 1']);
    assert.equal(follower.committed, leader.core.lastIndex);
  });

  it('does not hold a large batch, a membership change, or entries for a successor', (test) => {
    const leader = busyLeader(test);
    leader.write(heldBytesMax);
    assert.deepEqual(leader.takeSent(), ['2 append 1', '3 append 1']);
    const steps = [{ operation: 'addLearner', node: 4 }] as const;
    leader.core.proposeConfChange({ version: 2, transition: 'auto', steps, context: new Uint8Array(0) });
    leader.post(leader.cores.take(1));
    assert.deepEqual(leader.takeSent(), ['2 append 1', '3 append 1']);
    leader.write();
    leader.core.transferLeader(3);
    leader.post(leader.cores.take(1));
    assert.deepEqual(leader.takeSent().slice(0, 3), ['2 append 1', '3 append 1', '3 timeoutNow 0']);
  });

  it('does not merge appends of different terms or positions', (test) => {
    const leader = busyLeader(test);
    const { term, lastIndex } = leader.core;
    leader.silent.add(3);
    for (const place of [
      { term, index: lastIndex },
      { term: term + 1, index: lastIndex + 1 },
      { term: term + 1, index: lastIndex + 1 },
    ]) {
      const entry = { term: place.term, index: place.index + 1, type: 'normal', data: Uint8Array.of(1) } as const;
      leader.post([createMessage({ type: 'append', from: 1, to: 3, ...place, entries: [entry] })]);
    }
    leader.wait(holdMs);
    assert.deepEqual(leader.takeSent(), ['3 append 1', '3 append 1', '3 append 1']);
  });
});
