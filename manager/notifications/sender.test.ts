import assert from 'node:assert/strict';
import { test } from 'node:test';
import { untilAborted } from '../../proto/base/index.ts';
import type { Notification } from '../../proto/gen/tallship/v1/Notification.ts';
import { enqueue, messageId, queuedMax } from '../health/message-queue.ts';
import { overviewOf, testMessage } from './targets.ts';
import { setNode, startWithNodes } from './testing/nodes.ts';
import { summaryOf } from './testing/notified.ts';
import type { SendWebhook } from './webhook.ts';

const hang: SendWebhook = (_, signal) => untilAborted(new Promise(() => undefined), signal);

test('a dead target is retried with backoff, in order and across an election, and delays no other', async (t) => {
  const notified = await startWithNodes(t);
  const { store, clock } = notified;
  notified.answers.set('dead', async () => ({ reason: 'connection refused', blames: 'target' })).set('slow', hang);
  // The messages about the dead target itself are the subject of set-aside.test.ts.
  notified.ignored = [...notified.ignored, 'notify-failing'];
  await notified.set('dead');
  await notified.set('slow');
  await setNode(notified, 'a', 'DOWN');
  await notified.expect(30_000, ['started node-down a']);
  await setNode(notified, 'a', 'READY');
  await notified.expect(1_200_000, ['ended node-down a']);
  const times = notified.requests.filter(({ target }) => target === 'dead').map(({ atMs }) => atMs / 1000);
  const delays = times.slice(1).map((time, at) => time - (times[at] ?? 0));
  assert.deepEqual(delays, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
  const status = (): unknown[] => overviewOf(store.view()).targets.flatMap(({ queued, error }) => [queued, error]);
  assert.deepEqual(status(), [2, 'connection refused', 0, '', 3, '']);

  // Nobody knows whether the request that hung has arrived, so the next leader repeats it, with the same ID.
  notified.answers.delete('slow');
  await notified.elect();
  await notified.set('dead', { url: 'http://127.0.0.1/corrected' });
  await notified.expect(0, []);
  const [start, end] = notified.payloads();
  assert.deepEqual(notified.payloads('slow'), [start, start, end]);
  assert.deepEqual(notified.payloads('corrected'), [start, end]);
  assert.deepEqual(status(), [0, '', 0, '', 0, '']);
  assert.equal(overviewOf(store.view()).targets[0]?.deliveredAtMs, clock.now());
});

test('a failed write loses no problem and repeats no message', async (t) => {
  const notified = await startWithNodes(t);
  const { store } = notified;
  await setNode(notified, 'a', 'DOWN');
  const update = store.update.bind(store);
  let writes = 0;
  store.update = (build) => ((writes += 1) % 3 === 0 ? update(build) : Promise.reject(new Error('no quorum')));
  await notified.expect(60_000, ['started node-down a']);
  assert.deepEqual([writes, overviewOf(store.view()).targets[0]?.queued], [6, 0]);
});

test('only a leader with a quorum sends heartbeats and messages', async (t) => {
  const notified = await startWithNodes(t);
  const beats = (): number => notified.requests.filter(({ target }) => target === 'beat').length;
  await notified.set('beat', { type: 'heartbeat', intervalMs: 60_000 });
  await notified.clock.advance(150_000);
  assert.equal(beats(), 3);
  await setNode(notified, 'a', 'DOWN');
  for (const confirmTerm of [async () => false, () => new Promise<boolean>(() => undefined)]) {
    notified.confirmTerm = confirmTerm;
    await notified.expect(600_000, []);
  }
  assert.equal(beats(), 3);
  notified.confirmTerm = async () => true;
  await notified.elect();
  await notified.expect(0, ['started node-down a']);
  assert.deepEqual([beats(), notified.payloads('beat').map(summaryOf)], [4, []]);
});

test('a full queue loses problems that are over before open ones', () => {
  const message = (id: string, event = 'started'): Notification => ({ ...testMessage('', id, 0), event });
  const fillers = Array.from({ length: queuedMax - 3 }, (_, at) => message(`filler${at}`));
  const full = { queue: [message('open'), message('over'), message('over', 'ended'), ...fillers], dropped: 0 };
  const once = enqueue(full, [message('new')]);
  assert.deepEqual([once.queue.slice(0, 2).map(messageId), once.dropped], [['open-started', 'filler0-started'], 2]);
  const twice = enqueue(once, [message('newer'), message('newest')]);
  assert.deepEqual([twice.queue[0]?.problemId, twice.queue.length, twice.dropped], ['filler0', queuedMax, 3]);
});
