/** What a real HAProxy does on a node that is sick, or whose agent has stopped. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { Agent, createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { pollUntil, runOrThrow } from '../../host/index.ts';
import { fitnessPort, healthPath } from './balancer-check.ts';
import type { OwnNode, ProxyConfig } from './plan.ts';
import { configOf, serviceOf } from './testing/configs.ts';
import { reached, send, skip, TestNode, type TestTask } from './testing/test-node.ts';

const sound = { isSick: false, lacksService: false, servesNoSite: false };

/** The tasks whose ID starts with `own` run on the proxy's node. */
function site(tasks: readonly TestTask[], node: Partial<OwnNode> = {}): ProxyConfig {
  const servers = tasks.map(({ server }) => server);
  const services = [
    serviceOf('web', ['web.test']),
    serviceOf('solo', ['solo.test']),
    serviceOf('cart', ['cart.test'], { sticky: true }),
  ];
  const taskIds = new Set(servers.map(({ id }) => id).filter((id) => id.startsWith('own')));
  return { ...configOf({ services, servers }), node: { taskIds, standing: sound, peerAddresses: [], ...node } };
}

/** Stands in for another node's proxy that is fit, and returns its address. */
async function startPeer(node: TestNode): Promise<string> {
  const peer = createHttpServer((_, response) => response.end());
  return (await node.listen('', '', peer, fitnessPort)).address;
}

const health = async (): Promise<number> => (await send(`http://any.test${healthPath}`)).status;

/** The tasks that answer clients with different addresses. Each client's second request is a POST, which takes another path. */
async function answering(domain: string, headers: Record<string, string> = {}): Promise<string> {
  const answers = new Set<string | number>();
  for (let client = 1; client <= 16; client++) {
    const agent = new Agent({ keepAlive: true, localAddress: `127.0.0.${client}` });
    for (const method of ['GET', 'POST']) answers.add(await reached(`http://${domain}/`, { agent, method, headers }));
    agent.destroy();
  }
  return [...answers].map(String).toSorted().join();
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  assert.ok(await pollUntil(systemClock, { periodMs: 200, timeoutMs: 120_000 }, condition), String(condition));
}

if (inOwnMounts(import.meta.filename)) {
  test('a sick node fails the check without a reload, and still serves', { skip }, async () => {
    await using node = await TestNode.create();
    const tasks = [await node.startTask('web', 'own')];
    await node.proxy.apply(site(tasks));
    const workers = await node.workers();
    const peerAddresses = [await startPeer(node)];
    for (const isSick of [true, false]) {
      await node.proxy.apply(site(tasks, { standing: { ...sound, isSick }, peerAddresses }));
      await until(async () => (await health()) === (isSick ? 503 : 200));
      assert.equal(await answering('web.test'), 'own');
    }
    assert.deepEqual(await node.workers(), workers);
  });

  test(
    "without its agent, a proxy fails the check, and uses its node's tasks only as a last resort",
    { skip },
    async () => {
      await using node = await TestNode.create();
      const [own, a, b] = [
        await node.startTask('web', 'own', 9),
        await node.startTask('web', 'a', 9),
        await node.startTask('web', 'b', 9),
      ];
      const others = [await node.startTask('solo', 'own-solo'), await node.startTask('cart', 'own-cart')];
      await node.proxy.apply(site([own, a, ...others]));
      const [cookie = ''] = (await send('http://cart.test/')).headers['set-cookie']?.[0]?.split(';') ?? [];
      const config = site(
        [own, a, b, ...others, await node.startTask('web', 'canary'), await node.startTask('cart', 'cart')],
        { peerAddresses: [await startPeer(node)] },
      );
      await node.proxy.apply(config);
      assert.equal(await answering('cart.test', { cookie }), 'own-cart');

      await node.proxy.stop();
      await until(async () => (await health()) === 503);
      assert.equal(await answering('web.test'), 'a,b');
      assert.equal(await answering('solo.test'), 'own-solo');
      assert.equal(await answering('cart.test', { cookie }), 'cart');
      a.http.close().closeAllConnections();
      await until(async () => (await answering('web.test')) === 'b');
      b.http.close().closeAllConnections();
      await until(async () => (await answering('web.test')) === 'canary,own');

      node.proxy = node.newProxy();
      await node.proxy.apply(config);
      await until(async () => (await health()) === 200);
      assert.equal(await answering('cart.test', { cookie }), 'own-cart');
    },
  );

  test('a proxy that shuts down tells its peers that it is unfit', { skip }, async () => {
    await using node = await TestNode.create();
    const fitness = async (): Promise<string> => {
      const flags = ['-s', '-o', '/dev/null', '-w', '%{http_code}', `http://10.9.0.1:${fitnessPort}/`];
      return (await runOrThrow('curl', flags, { networkNamespace: node.namespace })).stdout;
    };
    await node.proxy.apply(site([]));
    assert.equal(await fitness(), '200');
    node.proxy.withdraw();
    await node.proxy.apply(site([]));
    assert.deepEqual([await fitness(), await health()], ['503', 503]);
  });

  test('the last proxy avoids the tasks of a frozen agent too, but passes the check', { skip }, async (t) => {
    await using node = await TestNode.create();
    await node.proxy.apply(site([await node.startTask('web', 'own'), await node.startTask('web', 'a')]));
    assert.equal(await answering('web.test'), 'a,own');
    await node.proxy.stop();
    // The kernel accepts a frozen agent's connections.
    const path = join(node.files.root, 'agent.sock');
    const silent = createServer((socket) => socket.on('error', () => undefined)).listen(path);
    t.after(() => silent.close());
    await once(silent, 'listening');
    chmodSync(path, 0o666);
    await until(async () => (await answering('web.test')) === 'a');
    assert.equal(await health(), 200);
  });
}
