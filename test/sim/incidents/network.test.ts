/** What the status claims while the network between the hosts is faulty. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';

const ok = { status: 200, durationMs: 20 };

test('a domain is not said to be down on a host that is cut off and still serves it', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.deploy({ services: { web: site('web', {}, { deploy: on('node2') }) } });
  cluster.host(2).cut(true);
  await cluster.wait(60_000);
  assert.equal(cluster.server(2).ingress.proxy.forward('shop.test', 'page')?.status, 200);
  assert.match(await cluster.tsctl('status', { code: 1 }), /shop\.test is down, except possibly on node2\n/);
});

test('a domain whose database is on a host that is cut off is down only on the other hosts', async (t) => {
  const cluster = await Installation.start(t);
  const cutOff = cluster.host(2);
  cluster.programs.set('web', {
    respond: ({ host }) => (cutOff.isReachable || host === cutOff ? ok : { ...ok, status: 500 }),
  });
  await cluster.deploy({ services: { web: site('web', {}, { deploy: { replicas: 2 } }) } });
  cluster.visited.add('shop.test');
  cutOff.cut(true);
  await cluster.wait(90_000);
  assert.match(await cluster.tsctl('status', { code: 1 }), /shop\.test is down, except possibly on node2/);
});
