/** What the status claims while the network between the hosts is faulty, or a host cannot set up a network. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';
import type { Response } from '../truth/applications.ts';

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

/** Starts a site with a task on each of three nodes, whose database is on node3. `fault` gives the responses after node1 turns lossy. */
async function losePackets(t: TestContext, fault: (nodeId: string) => Response): Promise<Installation> {
  const cluster = await Installation.start(t, 3);
  let count = 0;
  cluster.programs.set('web', {
    respond(run) {
      run.connect('shop_db');
      const isHit = cluster.lossyHosts.size > 0 && cluster.isVisiting && (count += 1) % 5 < 3;
      return isHit ? fault(run.host.nodeId) : ok;
    },
  });
  const web = site('web', {}, { deploy: { replicas: 3 } });
  await cluster.deploy({ services: { web, db: { image: 'db', deploy: on('node3') } } });
  cluster.visited.add('shop.test');
  await cluster.wait(130_000);
  cluster.lossyHosts.add(cluster.host(1));
  await cluster.wait(100_000);
  return cluster;
}

/** The kinds of the entries without a cause, after checking that the site has an entry. */
async function rootKinds(cluster: Installation): Promise<string[]> {
  const problems = (await listEntries(cluster)).filter(({ severity }) => severity !== 'risk');
  assert.ok(problems.some(({ object }) => object === 'shop_web'));
  return problems.filter(({ causedBy }) => causedBy === undefined).map(({ kind }) => kind);
}

const symptoms: Readonly<Record<string, (nodeId: string) => Response>> = {
  fail: (nodeId) => (nodeId === 'node1' ? { ...ok, status: 500 } : ok),
  hang: (nodeId) => (nodeId === 'node1' ? undefined : ok),
  'are slow': () => ({ ...ok, durationMs: 1500 }),
};

for (const [symptom, fault] of Object.entries(symptoms))
  test(`requests that ${symptom} across a lossy link are listed under that link`, async (t) => {
    assert.deepEqual(await rootKinds(await losePackets(t, fault)), ['link-degraded']);
  });

test("a lossy link does not explain errors that the task on the database's own node has too", async (t) => {
  const cluster = await losePackets(t, () => ({ ...ok, status: 500 }));
  assert.equal((await rootKinds(cluster)).length, 2);
});

test('a service that crashes because its database is across a lossy link is listed under that link', async (t) => {
  const cluster = await Installation.start(t);
  cluster.programs.set('web', {
    step(run) {
      run.connect('shop_db');
      if (cluster.lossyHosts.size > 0) run.exit(1, 'the database does not answer');
    },
  });
  await cluster.deploy({
    services: { web: { image: 'web', deploy: on('node1') }, db: { image: 'db', deploy: on('node2') } },
  });
  cluster.lossyHosts.add(cluster.host(1));
  await cluster.wait(100_000);
  assert.deepEqual(await rootKinds(cluster), ['link-degraded']);
});

const onLan = {
  services: { web: { image: 'web', networks: ['lan'], deploy: on('node2') } },
  networks: {
    lan: { driver: 'macvlan', driver_opts: { parent: 'usb0' }, ipam: { config: [{ subnet: '192.168.7.0/24' }] } },
  },
};
const noParent = /parent interface usb0 does not exist on this host; waiting for network shop_lan on node2/;

test('a task whose node cannot set up its network after a reboot says why, and starts once it can', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.deploy(onLan);
  cluster.host(2).absentInterfaces.add('usb0');
  cluster.host(2).powerOff(5000);
  await cluster.wait(60_000);
  assert.match(await cluster.tsctl('service ps --no-trunc shop_web'), noParent);
  assert.match(await cluster.tsctl('status', { code: 1 }), noParent);
  assert.match((await cluster.type('tsctl stack status shop')).stdout.replaceAll(/\s+/g, ' '), noParent);
  await followRemedy(cluster, 'tasks-failing', 'service ps', { object: 'shop_web', shows: noParent });
  cluster.host(2).absentInterfaces.clear();
  await cluster.wait(60_000);
  assert.match(await cluster.tsctl('status'), /No problems found/);
  assert.match(await cluster.tsctl('service ls'), /shop_web .* 1\/1/);
});

test('a deploy onto a node that cannot set up its network says why it waits', async (t) => {
  const cluster = await Installation.start(t);
  cluster.host(2).absentInterfaces.add('usb0');
  const deploy = 'tsctl stack deploy --no-resolve-image -c - shop';
  const deployed = cluster.type(deploy, JSON.stringify(onLan));
  cluster.clock.after(30_000, () => cluster.host(2).absentInterfaces.clear());
  const { code, stdout, stderr } = await deployed;
  assert.equal(code, 0, stderr);
  assert.match(stdout + stderr, noParent);
});
