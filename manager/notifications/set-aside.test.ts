import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { NotifyTarget } from '../../proto/gen/tallship/v1/NotifyTarget.ts';
import { recordTest } from './targets.ts';
import { setNode, startWithNodes } from './testing/nodes.ts';
import { summaryOf, type Notified, type Payload } from './testing/notified.ts';
import type { Failure } from './webhook.ts';

const badRequest: Failure = { reason: 'HTTP 400 Bad Request', blames: 'message' };
const serverError: Failure = { reason: 'HTTP 500 Internal Server Error', blames: 'unknown' };
const rateLimit: Failure = { reason: 'HTTP 429 Too Many Requests', blames: 'target' };

/** The target `chat`, which answers by `rule`. */
interface Chat {
  readonly notified: Notified;
  readonly accepted: string[];
  rule: (message: Payload) => Failure | undefined;
  stored(): NotifyTarget;
  passTest(): Promise<unknown>;
}

async function start(t: TestContext, rule: Chat['rule'], formatVersion = 5): Promise<Chat> {
  const notified = await startWithNodes(t);
  await notified.store.update((tx) => tx.patch('CLUSTER', 'c', { formatVersion }));
  const chat: Chat = {
    notified,
    accepted: [],
    rule,
    stored: () => notified.store.view().get('NOTIFY_TARGET', 'chat') ?? assert.fail(),
    passTest: () => notified.store.update((tx) => recordTest(tx, chat.stored().spec, '')),
  };
  notified.answers.set('chat', async ({ body = '' }) => {
    const message = JSON.parse(body) as Payload;
    const failure = chat.rule(message);
    if (failure === undefined) chat.accepted.push(summaryOf(message));
    return failure;
  });
  await notified.set('chat');
  return chat;
}

async function change({ notified }: Chat, id: string, state: 'DOWN' | 'READY'): Promise<void> {
  await setNode(notified, id, state);
  await notified.clock.advance(40_000);
}

const refusing =
  (failure: Failure, ...objects: string[]): Chat['rule'] =>
  ({ object }) =>
    objects.includes(object) ? failure : undefined;
const counts = ({ queue, setAside, dropped }: NotifyTarget): number[] => [queue.length, setAside.length, dropped];
const ownProblems = ({ notified }: Chat): string[] =>
  notified.problems().flatMap(({ kind, title }) => (kind === 'notify-failing' ? title : []));

for (const failure of [badRequest, serverError]) {
  test(`messages that get ${failure.reason} hold back no other, and arrive in order once the target is set again`, async (t) => {
    const chat = await start(t, refusing(failure, 'a', 'b'));
    await change(chat, 'a', 'DOWN');
    await change(chat, 'b', 'DOWN');
    await change(chat, 'b', 'READY');
    await chat.notified.clock.advance(3_600_000);
    await change(chat, 'c', 'DOWN');
    assert.deepEqual(chat.accepted, ['started node-down c']);
    await change(chat, 'c', 'READY');
    await chat.notified.elect();
    chat.rule = () => undefined;
    await chat.notified.set('chat');
    await chat.notified.clock.advance(0);
    assert.deepEqual(chat.accepted.slice(1), [
      'ended node-down c',
      'started node-down a',
      'started node-down b',
      'ended node-down b',
    ]);
    assert.deepEqual(counts(chat.stored()), [0, 0, 0]);
  });
}

for (const failure of [serverError, rateLimit, badRequest]) {
  test(`a day of ${failure.reason} for everything loses no message, and needs no command afterwards`, async (t) => {
    const chat = await start(t, () => failure);
    for (const [id, state] of [
      ['a', 'DOWN'],
      ['b', 'DOWN'],
      ['a', 'READY'],
    ] as const)
      await change(chat, id, state);
    await chat.notified.clock.advance(24 * 3_600_000);
    assert.deepEqual(counts(chat.stored()), failure === badRequest ? [0, 3, 0] : [3, 0, 0]);
    chat.rule = () => undefined;
    await chat.notified.clock.advance(3_600_000);
    assert.deepEqual(chat.accepted, ['started node-down a', 'started node-down b', 'ended node-down a']);
  });
}

test('a target that limits its rate is sent only the first message', async (t) => {
  const chat = await start(t, () => rateLimit);
  for (const id of 'ab') await change(chat, id, 'DOWN');
  await chat.notified.clock.advance(600_000);
  assert.deepEqual([...new Set(chat.notified.payloads('chat').map(summaryOf))], ['started node-down a']);
});

test('the start of a problem is never delivered after its end', async (t) => {
  const chat = await start(t, ({ event }) => (event === 'started' ? badRequest : undefined));
  await change(chat, 'a', 'DOWN');
  await change(chat, 'a', 'READY');
  chat.rule = () => undefined;
  await chat.notified.clock.advance(2 * 3_600_000);
  assert.deepEqual([chat.accepted, counts(chat.stored())], [['ended node-down a'], [0, 0, 1]]);
});

test('a failing target is a problem, which only the other targets hear of, until the suggested test passes', async (t) => {
  const chat = await start(t, refusing(serverError, 'a'));
  const { notified } = chat;
  await setNode(notified, 'a', 'DOWN');
  await notified.expect(59_000, ['started node-down a']);
  assert.deepEqual(ownProblems(chat), []);
  await notified.expect(2000, ['started notify-failing chat']);
  assert.match(notified.last.cause, /^HTTP 500 Internal Server Error; 1 message is undelivered/);
  assert.equal(notified.last.command, 'tsctl cluster notify test chat');
  await chat.passTest();
  await notified.clock.advance(40_000);
  assert.deepEqual(
    [ownProblems(chat), counts(chat.stored())],
    [['notification target chat refuses some alerts'], [0, 1, 0]],
  );
  chat.rule = () => undefined;
  await chat.passTest();
  await notified.expect(31_000, ['ended notify-failing chat']);
  assert.deepEqual([chat.accepted, ownProblems(chat)], [['started node-down a'], []]);
});

test('a message that a working target refuses for a week is dropped', async (t) => {
  const chat = await start(t, refusing(badRequest, 'a'));
  // Nodes that are down would be probed every few seconds of the week.
  for (const id of 'ab') await setNode(chat.notified, id, 'READY', 'the disk is full');
  await chat.notified.clock.advance(6 * 24 * 3_600_000);
  assert.deepEqual(counts(chat.stored()), [0, 1, 0]);
  await chat.notified.clock.advance(2 * 24 * 3_600_000);
  assert.deepEqual(counts(chat.stored()), [0, 0, 1]);
});

test('failing heartbeats are a problem, and a brief failure is none', async (t) => {
  const notified = await startWithNodes(t);
  const fail = (): unknown =>
    notified.answers.set('beat', async () => ({ reason: 'HTTP 404 Not Found', blames: 'unknown' }));
  fail();
  await notified.set('beat', { type: 'heartbeat', intervalMs: 60_000 });
  await notified.expect(10_000, []);
  notified.answers.delete('beat');
  await notified.expect(60_000, []);
  fail();
  await notified.expect(60_000, ['started notify-failing beat']);
  assert.equal(notified.last.title, 'heartbeats do not reach notification target beat');
  notified.answers.delete('beat');
  await notified.expect(120_000, ['ended notify-failing beat']);
});

test('nothing is set aside while an older manager would lose it', async (t) => {
  const chat = await start(t, refusing(badRequest, 'a'), 4);
  for (const id of 'ab') await change(chat, id, 'DOWN');
  assert.deepEqual([counts(chat.stored()), chat.stored().retryAtMs], [[2, 0, 0], undefined]);
});
