import assert from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { describe, it } from 'node:test';
import { messagesOf } from './messages.ts';

const openStream = (): PassThrough => new PassThrough({ objectMode: true });

describe('messages of a stream', () => {
  it('arrive in order for waiting and late readers', async () => {
    const stream = openStream();
    const messages = messagesOf(stream);
    const first = messages.next();
    const sent = Array.from({ length: 100 }, (_, number) => ({ number }));
    for (const message of sent) stream.write(message);
    stream.end();
    const seen: unknown[] = [(await first).value];
    for await (const message of messages) seen.push(message);
    assert.deepEqual(seen, sent);
  });

  it('apply backpressure while unread', async () => {
    const stream = openStream();
    const messages = messagesOf(stream);
    while (stream.write({})) await new Promise(setImmediate);
    assert.ok(stream.isPaused());
    const hasRoom = once(stream, 'drain');
    for (let count = 0; count < 20; count += 1) await messages.next();
    await hasRoom;
  });

  it('fail on a broken stream, and signal when the reader stops', async () => {
    const broken = openStream();
    const waits = assert.rejects(messagesOf(broken).next(), { code: 'cancelled' });
    broken.destroy();
    await waits;
    let hasLeft = false;
    const stream = openStream();
    stream.write({});
    for await (const _ of messagesOf(stream, { onLeave: () => (hasLeft = true) })) break;
    assert.ok(hasLeft);
  });
});
