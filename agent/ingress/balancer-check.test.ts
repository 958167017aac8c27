import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, afterEach, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NetworkService } from '../../proto/gen/tallship/v1/NetworkService.ts';
import { proxyEndpointId } from '../../proto/model/routes/ingress-nodes.ts';
import { openSocket, run } from '../host/index.ts';
import { TestLab, eventually, resolve, type TestHost } from '../network/testing/lab.ts';
import { cutLink, healLinks } from '../network/testing/link-faults.ts';
import { testNetwork, testNode, testRequest, testState, testTask } from '../network/testing/policies.ts';
import { healthPath } from './proxy/balancer-check.ts';
import { configOf, serviceOf } from './proxy/testing/configs.ts';
import { skip } from './proxy/testing/test-node.ts';
import type { TestIngress } from './testing/lab-ingress.ts';

/*
 * Three hosts with real overlays, link probes and proxies, and without a manager. `web` has the domain and a task on each host. It uses
 * `db`, which runs on host 1. `worker` runs on host 2, and nothing uses it.
 */

const numbers = [1, 2, 3];
const webs = numbers.map((number) => testTask('web', { host: number, number: 10 + number }));
const db = testTask('db', { host: 1, number: 21 });
const tasks = [...webs, db, testTask('worker', { host: 2, number: 22 })];
const proxies = numbers.map((number) => ({
  ...testTask('', { host: number, number: 30 + number }),
  id: proxyEndpointId(`node${number}`, 'net1'),
  ipv6: '',
  names: [],
}));
const services = ['web', 'db', 'worker'].map((id, at): NetworkService => {
  return { id, name: id, aliases: [], mode: 'VIP', ipv4: `10.1.0.${2 + at}`, ipv6: '' };
});
const site: TestIngress = {
  networks: [testNetwork(1)],
  config: configOf({
    services: [serviceOf('web', ['shop.test'], { https: false, redirect: false })],
    servers: webs.map(({ id, ipv4 }) => ({
      id,
      serviceId: 'web',
      weight: 1,
      networkId: 'net1',
      address: ipv4,
      port: 80,
    })),
  }),
};
const limitMs = 90_000;

describe("the load balancer's check", { skip }, () => {
  const lab = new TestLab();
  const apps = numbers.map((number) => createServer((_, response) => response.end(String(number))));
  const stopped = new Set<TestHost>();
  const host = (number: number): TestHost => lab.hosts[number - 1] ?? assert.fail();
  const curl = async (...flags: string[]): Promise<string> =>
    (await run('curl', ['-s', '-m', '10', '--noproxy', '*', ...flags], { networkNamespace: lab.client })).stdout;
  const checks = async (): Promise<string> => {
    const urls = lab.hosts.flatMap(({ address }) => ['-o', '/dev/null', `http://${address}${healthPath}`]);
    return (await curl('-w', '%{http_code} ', ...urls)).trim();
  };
  /**
   * Waits until the three hosts give these answers several times in a row. Some host must pass at every moment on the way.
   * Of two hosts that become unfit together, the first to notice may step aside until it learns of the other.
   */
  const expectChecks = async (expected: string, rounds = 1): Promise<void> => {
    const seen = new Set<string>();
    await eventually(async () => {
      for (let round = 0; round < rounds; round++) {
        const now = await sleep(200).then(checks);
        seen.add(now);
        assert.equal(now, expected);
      }
    }, limitMs);
    assert.deepEqual(
      [...seen].filter((one) => !one.includes('200')),
      [],
    );
  };
  /** Checks that the answers stay the same for longer than a proxy takes to act on a fault. */
  const expectSteady = async (expected: string, rounds: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) assert.equal(await sleep(500).then(checks), expected);
  };
  const stopAgents = (...hosts: TestHost[]): Promise<unknown> =>
    Promise.all(hosts.map((one) => (stopped.add(one), one.kill())));
  const startAgents = async (): Promise<void> => {
    for (const one of stopped) await one.start().then(() => one.call('setIngress', site));
    stopped.clear();
  };

  before(async () => {
    await lab.start(3);
    for (const own of lab.hosts) {
      await own.call('applyNodes', numbers.map(testNode));
      await own.call('applyNetwork', testNetwork(1), { ...testState('net1', [...tasks, ...proxies]), services });
      for (const task of tasks.filter(({ nodeId }) => nodeId === `node${own.number}`)) {
        const { namespacePath: namespace } = await own.call('setUp', testRequest(task));
        if (task.serviceId !== 'web') continue;
        const { descriptor } = openSocket({ namespace, protocol: 'tcp', address: '0.0.0.0', port: 80 });
        await once(apps[own.number - 1]?.listen({ fd: descriptor }) ?? assert.fail(), 'listening');
        assert.deepEqual(await resolve(namespace, 'db'), ['10.1.0.3']);
      }
      await own.call('setIngress', site);
    }
    await eventually(async () => assert.equal(await checks(), '200 200 200'), limitMs);
  });
  afterEach(async () => {
    await healLinks(lab);
    await startAgents();
    for (const own of lab.hosts) await own.call('setIngress', site);
    await expectChecks('200 200 200');
  });
  after(async () => {
    for (const app of apps) app.close().closeAllConnections();
    await startAgents();
    for (const own of lab.hosts) await own.call('setIngress', null);
    await lab.stop();
  });

  test('a host whose link to the database is dead steps aside, and the proxies avoid the replicas behind that link', async () => {
    await cutLink(lab, 1, 3);
    await expectChecks('200 200 503');
    await eventually(async () => {
      const visits = Array<string>(6).fill(`http://${host(1).address}/`);
      assert.deepEqual(new Set(await curl('-H', 'Host: shop.test', ...visits)), new Set(['1', '2']));
    });
  });

  test('a host that is cut off fails, even if only an earlier agent saw its tasks look the database up', async () => {
    await stopAgents(host(3));
    await startAgents();
    for (const other of [1, 2]) await cutLink(lab, 3, other);
    await expectChecks('200 200 503');
  });

  test('a host that is alone with the whole site passes, unless its database is about to be fenced', async () => {
    for (const other of [2, 3]) await cutLink(lab, 1, other);
    await expectSteady('200 200 200', 24);
    await host(1).call('setIngress', { ...site, ownTasks: [{ containerId: db.id, isExpiring: true, dependsOn: [] }] });
    await expectChecks('503 200 200');
  });

  test('a sick host fails, until the others are sick too', async () => {
    await host(2).call('setIngress', { ...site, isSick: true });
    await expectChecks('200 503 200');
    for (const other of [1, 3]) await host(other).call('setIngress', { ...site, isSick: true });
    await expectChecks('200 200 200', 30);
    await expectSteady('200 200 200', 12);
  });

  test('a host without its agent fails, until all agents have stopped', async () => {
    await stopAgents(host(3));
    await expectChecks('200 200 503');
    await stopAgents(host(1), host(2));
    await expectChecks('200 200 200', 30);
    await expectSteady('200 200 200', 12);
    assert.match(await curl('-H', 'Host: shop.test', `http://${host(3).address}/`), /^[12]$/);
  });

  test('packet loss takes no host out', async () => {
    for (const other of [1, 2]) await cutLink(lab, 3, other, 0.1);
    await expectSteady('200 200 200', 24);
  });
});
