import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { requestsBetween } from '../requests/counters.ts';
import { configOf, serviceOf } from './testing/configs.ts';
import { Reports } from './testing/reports.ts';
import { send, skip, TestNode } from './testing/test-node.ts';

const trixie = '/var/cache/tallship-test/haproxy-trixie/bin';
const working = ['GET shop.test/cart', 'GET shop.test/items/7', 'POST shop.test/hives/7/readings'];
/** A request, the status of its response, and whether that counts as the rejection of a known request. */
const cases: readonly [request: string, status: number, isKnown: boolean][] = [
  ['POST shop.test/hives/7/readings', 400, true],
  ['POST shop.test/hives/ab-12/readings?at=1', 422, true],
  ['GET shop.test/cart', 404, true],
  ['GET shop.test/items/8', 400, true],
  ['GET shop.test/items/8', 404, false],
  ['GET shop.test/items/7', 410, false],
  ['GET shop.test/cart?id=x', 404, false],
  ['POST shop.test/cart', 405, false],
  ['GET other.test/cart', 404, false],
  ['GET shop.test/wp-login.php', 404, false],
  ['GET shop.test/wp-login.php', 404, false],
  [`GET shop.test/${'a/1'.repeat(5000)}`, 400, false],
  ...[401, 403, 408, 429].map((status): [string, number, boolean] => ['GET shop.test/cart', status, false]),
];

async function checkCounts(): Promise<void> {
  await using node = await TestNode.create();
  await using reports = new Reports(node);
  const app = createServer(({ headers }, response) => response.writeHead(Number(headers['x-status'])).end());
  const service = serviceOf('web', ['shop.test', 'other.test'], { canary: true });
  await node.proxy.apply(configOf({ services: [service], servers: [await node.listen('web', 'a', app)] }));
  const ask = async (request: string, status: number): Promise<void> => {
    const [method = '', url] = request.split(' ');
    assert.equal((await send(`https://${url}`, { method, headers: { 'x-status': `${status}` } })).status, status);
  };
  for (const request of working) await ask(request, 200);
  // Replace the task, which must not make the proxy forget the requests.
  const next = createServer(({ headers }, response) => response.writeHead(Number(headers['x-status'])).end());
  await node.proxy.apply(configOf({ services: [service], servers: [await node.listen('web', 'b', next)] }));
  for (const [request, status, isKnown] of cases) {
    const before = await reports.read();
    await ask(request, status);
    const [stats] = requestsBetween(before, await reports.read(), [service]);
    const b = { requests: 1, errors: 0, rejected: 1, ...(isKnown && { rejectedKnown: 1 }) };
    assert.deepEqual(stats?.tasks, { b }, `${request.slice(0, 60)} ${status}`);
  }
}

if (inOwnMounts(import.meta.filename)) {
  test('the proxy counts the 4xx responses to kinds of request that have worked', { skip }, checkCounts);

  const skipTrixie = skip || skipUnless(existsSync(trixie), 'run test/install-programs');
  test("Debian 13's HAProxy counts the same responses", { skip: skipTrixie }, async (t) => {
    const { PATH } = process.env;
    process.env['PATH'] = `${trixie}:${PATH}`;
    t.after(() => void (process.env['PATH'] = PATH));
    await checkCounts();
  });
}
