import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { openRequests, requestsBetween } from '../requests/counters.ts';
import { configOf, serviceOf } from './testing/configs.ts';
import { Reports } from './testing/reports.ts';
import { send, skip, TestNode } from './testing/test-node.ts';

if (inOwnMounts(import.meta.filename))
  test('requests that hang before or during the response are open, and event streams are not', { skip }, async () => {
    await using node = await TestNode.create();
    await using reports = new Reports(node);
    const app = createServer(({ url }, response) => {
      if (url === '/midway') response.writeHead(200, { 'content-length': 100 }).write('a');
      if (url === '/events') response.writeHead(200, { 'content-type': 'text/event-stream' }).write(':\n\n');
    });
    const service = serviceOf('web', ['shop.test'], { canary: true });
    await node.proxy.apply(configOf({ services: [service], servers: [await node.listen('web', 'a', app)] }));
    const before = await reports.read();
    for (const path of ['/hangs', '/midway', '/events']) {
      void send(`https://shop.test${path}`, { method: 'POST' }).catch(() => undefined);
      await once(app, 'request');
    }
    while (!(await reports.read()).servers.values().some(({ answered }) => answered === 2)) await setTimeout(20);
    const after = await reports.read();
    app.closeAllConnections();
    const [stats] = requestsBetween(before, after, [service]);
    assert.deepEqual(stats?.tasks, { a: { requests: 2, errors: 0, opened: 2 } });
    assert.equal(stats.opened, 2);
    assert.equal(openRequests([after], [service])[0]?.open, 2);
  });
