import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { createLog, systemClock as clock } from '../../../proto/base/index.ts';
import type { IngressServer } from '../../../proto/gen/tallship/v1/IngressServer.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { requestsBetween } from '../requests/counters.ts';
import { ProxyRequests } from '../requests/proxy-requests.ts';
import { configOf, serviceOf } from './testing/configs.ts';
import { Reports } from './testing/reports.ts';
import { send, skip, TestNode } from './testing/test-node.ts';

const trixie = '/var/cache/tallship-test/haproxy-trixie/bin';
/** Before HAProxy 3.0, the first worker passes on no table until it has given up looking for peers, which takes 10 seconds. */
const peerSearchMs = 11_000;
const working = [
  'GET shop.test/cart',
  'GET shop.test/items/7',
  'GET shop.test/search?q=a',
  'GET shop.test/v1/items',
  'POST shop.test/hives/7/readings',
];
/** Successive requests to a new task, the status of each response, and whether that counts as the rejection of a known request. */
const cases: readonly [request: string, status: number, isKnown: boolean][] = [
  ['POST shop.test/hives/7/readings', 400, true],
  ['POST shop.test/hives/ab-12/readings?at=1', 422, true],
  ['POST shop.test/hives/vat3/readings', 404, true],
  ['GET shop.test/cart', 404, true],
  ['GET shop.test/search?q=b', 404, true],
  ['GET shop.test/search?q=c', 200, false],
  ['GET shop.test/search?q=b', 404, false],
  ['GET shop.test/v2/items', 200, false],
  ['GET shop.test/v2/items', 200, false],
  ['GET shop.test/v1/items', 404, true],
  ['GET shop.test/items/8', 410, true],
  ['GET shop.test/items/7', 200, false],
  ['GET shop.test/items/8', 400, true],
  ['GET shop.test/items/7', 410, false],
  ...Array.from({ length: 12 }, (_, id): [string, number, boolean] => [`GET shop.test/items/${id}`, 404, false]),
  ['POST shop.test/cart', 405, false],
  ['GET other.test/cart', 404, false],
  ['GET shop.test/wp-login.php', 404, false],
  ['GET shop.test/wp-login.php', 404, false],
  [`GET shop.test/${'a/1'.repeat(5000)}`, 400, false],
  ['GET shop.test/cart', 403, true],
  ['GET shop.test/cart', 401, true],
  ['POST shop.test/hives/7/readings', 401, false],
  ...[408, 429].map((status): [string, number, boolean] => ['GET shop.test/cart', status, false]),
];

async function ask(request: string, status: number): Promise<void> {
  const [method = '', url] = request.split(' ');
  assert.equal((await send(`https://${url}`, { method, headers: { 'x-status': `${status}` } })).status, status);
}

function startApp(node: TestNode, id: string): Promise<IngressServer> {
  const app = createServer(({ headers }, response) => response.writeHead(Number(headers['x-status'])).end());
  return node.listen('web', id, app);
}

/** Reads the counters once no request is open. The proxy ends a request a moment after the client has its response. */
async function readIdle(reports: Reports): ReturnType<Reports['read']> {
  for (;;) {
    const reading = await reports.read();
    if (reading.servers.values().every(({ inFlight }) => inFlight === 0)) return reading;
    await setTimeout(10);
  }
}

async function checkCounts(firstReloadMs: number): Promise<void> {
  await using node = await TestNode.create();
  await using reports = new Reports(node);
  const service = serviceOf('web', ['shop.test', 'other.test'], { canary: true });
  const [a, b, c] = [await startApp(node, 'a'), await startApp(node, 'b'), await startApp(node, 'c')];
  await node.proxy.apply(configOf({ services: [service], servers: [a] }));
  const firstReload = setTimeout(firstReloadMs);
  for (const request of [...working, ...working]) await ask(request, 200);
  // Replace the task, which must not make the proxy forget the requests.
  await node.proxy.apply(configOf({ services: [service], servers: [b] }));
  for (const [request, status, isKnown] of cases) {
    const before = await readIdle(reports);
    await ask(request, status);
    const [stats] = requestsBetween(before, await readIdle(reports), [service]);
    const b = { requests: 1, errors: 0, ...(status >= 400 && { rejected: 1 }), ...(isKnown && { rejectedKnown: 1 }) };
    assert.deepEqual(stats?.tasks, { b }, `${request.slice(0, 60)} ${status}`);
  }

  // After a deploy has changed what is behind the task, the items that it served before excuse no 404.
  const log = createLog({ component: 'test', level: 'silent' });
  const requests = new ProxyRequests({
    files: node.files,
    stateDirectory: node.directory,
    namespacePath: '',
    clock,
    log,
    onChange: () => undefined,
  });
  await requests.update([{ ...service, probeRequestId: 'deploy' }]).finally(() => requests.stop());
  const deployed = await readIdle(reports);
  await ask('GET shop.test/items/7', 404);
  assert.equal(requestsBetween(deployed, await readIdle(reports), [service])[0]?.tasks['b']?.rejectedKnown, 1);

  // Reload twice, by adding other services. Each old worker exits once it has passed on the known requests.
  await firstReload;
  const services = [service];
  for (const name of ['preview', 'blog']) {
    const { current } = await node.workers();
    services.push(serviceOf(name, [`${name}.test`]));
    await node.proxy.apply(configOf({ services, servers: [b, c] }));
    assert.notEqual((await node.workers()).current, current);
    while ((await node.workers()).old.length > 0) await setTimeout(20);
  }
  // The tasks take turns. One serves the route, which does not excuse the other, and the new worker's counts start at zero.
  for (let round = 0; round < 3; round++)
    for (const status of [201, 404]) await ask('POST shop.test/hives/9/readings', status);
  const [stats] = requestsBetween(undefined, await readIdle(reports), [service]);
  assert.deepEqual(
    new Set(Object.values(stats?.tasks ?? {})),
    new Set([
      { requests: 3, errors: 0 },
      { requests: 3, errors: 0, rejected: 3, rejectedKnown: 3 },
    ]),
  );
  // No task has served this kind since the reloads.
  const before = await readIdle(reports);
  await ask('GET shop.test/cart', 404);
  const [later] = requestsBetween(before, await readIdle(reports), [service]);
  assert.deepEqual(Object.values(later?.tasks ?? {}), [{ requests: 1, errors: 0, rejected: 1, rejectedKnown: 1 }]);
}

if (inOwnMounts(import.meta.filename)) {
  test('the proxy counts the 4xx responses to kinds of request that have worked, also after a reload', { skip }, () =>
    checkCounts(peerSearchMs),
  );

  const skipTrixie = skip || skipUnless(existsSync(trixie), 'run test/install-programs');
  test("Debian 13's HAProxy counts the same responses", { skip: skipTrixie }, async (t) => {
    const { PATH } = process.env;
    process.env['PATH'] = `${trixie}:${PATH}`;
    t.after(() => void (process.env['PATH'] = PATH));
    await checkCounts(0);
  });
}
