import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { mainAddress, routerName } from '../../deploy/lab/index.ts';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchIn,
  fetchOn,
  inTask,
  onHost,
  openCluster,
  tsctl,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });

test('a container reaches a service by name whose tasks run only on other hosts, through the tunnel', async () => {
  const { image } = cluster;
  await onHost(cluster, routerName, ['nft', '-f', '-'], {
    input:
      'table inet watch {\n chain pass {\n type filter hook forward priority 0;\n udp dport 4789 counter\n }\n }\n',
  });
  await deploy(cluster, 'reach', {
    services: { client: { image, deploy: on('h4') }, server: { image, deploy: { replicas: 2, ...on('h1') } } },
  });
  const [client] = await converged(cluster, 'reach_client', 1);
  assert.ok(client);
  await eventually(
    'the client reaches the server',
    async () => (await fetchIn(cluster, client, 'http://server/')) !== '',
  );
  const rules = await onHost(cluster, routerName, ['nft', 'list', 'table', 'inet', 'watch']);
  // h1 and h4 are on different subnets: what passes between them is routed, not bridged.
  assert.match(rules, /udp dport 4789 counter packets [1-9]/);
  await onHost(cluster, routerName, ['nft', 'delete', 'table', 'inet', 'watch']);
});

test('every host answers on a published port and the service sees who asks', async () => {
  await deploy(cluster, 'port', {
    services: { web: { image: cluster.image, init: true, ports: ['8088:80'], deploy: { replicas: 1, ...on('h5') } } },
  });
  for (const host of cluster.hosts) {
    const asker = host === 'h2' ? 'h3' : 'h2';
    await eventually(`${host} answers on port 8088`, async () => {
      const answer = await fetchOn(cluster, asker, `http://${mainAddress(host)}:8088/`);
      return answer.includes(mainAddress(asker));
    });
  }
});

test('loopback-only ports answer only their own host: in a range, in host mode and on a standalone container', async (t) => {
  const { image } = cluster;
  const ports = ['127.0.0.1:8570-8571:79-80', { target: 80, published: 8572, mode: 'host', host_ip: '127.0.0.1' }];
  await deploy(cluster, 'loopback', {
    services: { web: { image, init: true, ports: [...ports, '8574:80'], deploy: on('h1') } },
  });
  await tsctl(cluster, ['run', '--detach', '--name', 'loopback', '--publish', '127.0.0.1:8573:80', image]);
  t.after(() => tsctl(cluster, ['container', 'rm', '--force', 'loopback']));
  const fromOutside = (port: number): Promise<string> => fetchOn(cluster, 'h2', `http://${mainAddress('h1')}:${port}/`);
  await eventually('the public port answers', async () => (await fromOutside(8574)) !== '');
  for (const port of [8571, 8572, 8573]) {
    await eventually(
      `port ${port} answers`,
      async () => (await fetchOn(cluster, 'h1', `http://127.0.0.1:${port}/`)) !== '',
    );
    assert.equal(await fromOutside(port), '', `port ${port}`);
  }
});

test('two stacks with the same service names do not see each other', async () => {
  const { image } = cluster;
  const stack = (name: string): object => ({ services: { client: { image }, server: { image, hostname: name } } });
  await Promise.all(['red', 'blue'].map((name) => deploy(cluster, name, stack(name))));
  for (const name of ['red', 'blue']) {
    const [client] = await converged(cluster, `${name}_client`, 1);
    const [other] = await converged(cluster, `${name === 'red' ? 'blue' : 'red'}_server`, 1);
    assert.ok(client && other);
    await eventually(
      `${name} reaches its server`,
      async () => (await fetchIn(cluster, client, 'http://server/')) !== '',
    );
    const tenRequests = 'for _ in $(seq 10); do wget -qO- http://server/; echo; done';
    assert.match(await inTask(cluster, client, ['sh', '-ec', tenRequests]), new RegExp(`^(${name} to .*\\n+){10}$`));
    const addresses = await inTask(cluster, other, ['sh', '-c', "ip -4 -o addr | awk '{print $4}' | grep -v ^127"]);
    for (const address of addresses.trim().split('\n')) {
      // Addresses of the way out are each host's own: such a one may be the client's as well, which then answers itself.
      const answer = await fetchIn(cluster, client, `http://${address.replace(/\/.*/, '')}/`);
      assert.doesNotMatch(answer, /^(red|blue) to /);
    }
  }
});

test('scaling up and down converges, spreads evenly and gives every task an address of its own', async () => {
  await deploy(cluster, 'scale', { services: { web: { image: cluster.image, init: true } } });
  for (const count of [10, 3, 12, 1]) {
    await tsctl(cluster, ['service', 'scale', `scale_web=${count}`]);
    const replicas = await converged(cluster, 'scale_web', count);
    if (count >= 10) {
      const perHost = cluster.hosts.map((host) => replicas.filter((replica) => replica.host === host).length);
      assert.ok(Math.max(...perHost) - Math.min(...perHost) <= 1, `uneven spread: ${perHost.join(' ')}`);
    }
    const addresses = await Promise.all(
      replicas.map(({ host, task }) =>
        onHost(cluster, host, ['sh', '-c', `nsenter -n -t ${task.status.pid} ip -4 -o addr show eth0`]),
      ),
    );
    assert.equal(new Set(addresses.map((text) => /inet (\S+)/.exec(text)?.[1])).size, count);
  }
});
