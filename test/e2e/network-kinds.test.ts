import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { addressesOf, routerName } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchIn,
  fetchOn,
  inTask,
  openCluster,
  tsctl,
} from './cluster.ts';
import type { Cluster, Replica } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });

async function onlyTask(service: string): Promise<Replica> {
  const [replica] = await converged(cluster, service, 1);
  assert.ok(replica);
  return replica;
}

async function lookUp(from: Replica, type: 'a' | 'aaaa', name: string): Promise<string[]> {
  const output = await inTask(cluster, from, ['busybox', 'nslookup', `-type=${type}`, `${name}.`]);
  return [...output.matchAll(/^Name:.*\nAddress: (\S+)/gm)].map((match) => match[1] ?? '').sort();
}

/** The container's address that starts with `prefix`, as its kernel reports it. */
async function addressOf(replica: Replica, prefix: string): Promise<string> {
  const output = await inTask(cluster, replica, ['busybox', 'ip', '-o', 'address']);
  const address = output.split(/[\s/]+/).find((word) => word.startsWith(prefix));
  assert.ok(address, output);
  return address;
}

/** The client address that the test image reports in its first answer. */
async function clientSeen(fetch: () => Promise<string>): Promise<string> {
  let answer = '';
  await eventually('the server answers', async () => (answer = await fetch()) !== '');
  return answer.replace(/^.* to \[?(::ffff:)?|\]?\n$/g, '');
}

describe('IPv6', () => {
  before(async () => {
    const { image } = cluster;
    await deploy(cluster, 'six', {
      services: { client: { image, deploy: on('h4') }, server: { image, ports: ['8066:80'], deploy: on('h5') } },
      networks: { default: { enable_ipv6: true, ipam: { config: [{ subnet: 'fd66::/64' }] } } },
    });
  });

  it("resolves a service and its tasks, and reaches both on another host from the address of the client's name", async () => {
    const [client, server] = [await onlyTask('six_client'), await onlyTask('six_server')];
    const [[own], task] = [await lookUp(server, 'aaaa', 'client'), await addressOf(server, 'fd66:')];
    await eventually('the task resolves', async () => (await lookUp(client, 'aaaa', 'tasks.server')).join() === task);
    const [vip = ''] = await lookUp(client, 'aaaa', 'server');
    assert.match(vip, /^fd66:/);
    assert.notEqual(vip, task);
    for (const address of [task, vip])
      assert.equal(await clientSeen(() => fetchIn(cluster, client, `'http://[${address}]/'`)), own);
  });

  it("answers on a published port of every host, and keeps the client's address", async () => {
    for (const host of cluster.hosts) {
      const asker = host === 'h2' ? 'h3' : 'h2';
      const url = `http://[${addressesOf(host)[1]}]:8066/`;
      assert.equal(await clientSeen(() => fetchOn(cluster, asker, url)), addressesOf(asker)[1], host);
    }
  });
});

it('macvlan puts tasks on the LAN, each with its own address', async () => {
  const { image } = cluster;
  // h3 and h5 share the lab's first subnet with the router.
  const config = [{ subnet: '192.168.91.0/24', gateway: '192.168.91.1', ip_range: '192.168.91.224/28' }];
  await deploy(cluster, 'lan', {
    services: { left: { image, deploy: on('h3') }, right: { image, deploy: on('h5') } },
    networks: { default: { driver: 'macvlan', driver_opts: { parent: 'eth0' }, ipam: { config } } },
  });
  const [left, right] = [await onlyTask('lan_left'), await onlyTask('lan_right')];
  const [leftAddress, rightAddress] = [await addressOf(left, '192.168.91.2'), await addressOf(right, '192.168.91.2')];
  assert.notEqual(leftAddress, rightAddress);
  for (const address of [leftAddress, rightAddress]) {
    assert.match(address, /\.(22[4-9]|23\d)$/);
    assert.equal(await clientSeen(() => fetchOn(cluster, routerName, `http://${address}/`)), '192.168.91.1');
    assert.equal(await clientSeen(() => fetchOn(cluster, 'h2', `http://${address}/`)), addressesOf('h2')[0]);
  }
  assert.equal(await clientSeen(() => fetchIn(cluster, left, 'http://right/')), leftAddress);
  assert.deepEqual(await lookUp(right, 'a', 'left'), [leftAddress]);
});

it('a macvlan range of one address serves a service through an update and a crash', async () => {
  const config = [{ subnet: '192.168.91.0/24', gateway: '192.168.91.1', ip_range: '192.168.91.53/32' }];
  const project = (hostname: string): object => ({
    services: { dns: { image: cluster.image, hostname, deploy: on('h3') } },
    networks: { default: { driver: 'macvlan', driver_opts: { parent: 'eth0' }, ipam: { config } } },
  });
  const answers = (hostname: string): Promise<void> =>
    eventually(`${hostname} answers`, async () =>
      (await fetchOn(cluster, routerName, 'http://192.168.91.53/')).startsWith(hostname),
    );
  await tsctl(cluster, ['stack', 'rm', 'lan']);
  for (const hostname of ['first', 'second']) {
    await deploy(cluster, 'single', project(hostname));
    await answers(hostname);
  }
  const { task } = await onlyTask('single_dns');
  await tsctl(cluster, ['container', 'kill', task.status.containerId], { on: 'h3' });
  await eventually('the task is replaced', async () => (await onlyTask('single_dns')).task.id !== task.id);
  await answers('second');
  assert.deepEqual(await lookUp(await onlyTask('single_dns'), 'a', 'dns'), ['192.168.91.53']);
});

it('a task and a standalone container get the interface names that they ask for', async () => {
  const { image } = cluster;
  const project = (side: object): object => ({
    services: { app: { image, networks: { default: {}, side }, deploy: on('h4') } },
    networks: { side: {} },
  });
  await assert.rejects(deploy(cluster, 'named', project({ interface_name: 'lo' })), /invalid interface name "lo"/);
  await deploy(cluster, 'named', project({ interface_name: 'fifteen-letters' }));
  const list = ['ls', '-1', '/sys/class/net'];
  assert.equal(await inTask(cluster, await onlyTask('named_app'), list), 'eth0\nfifteen-letters\nlo\n');
  const network = 'name=named_side,driver-opt=com.docker.network.endpoint.ifname=shop0';
  assert.equal(await tsctl(cluster, ['run', '--rm', '--network', network, image, ...list]), 'lo\nshop0\n');
});

it("an nginx that resolves names once allows and reaches its stack's service through a move and scaling", async () => {
  const { image } = cluster;
  const nginx = await pushImage(cluster.lab, { name: 'test/nginx:1', programs: ['/usr/sbin/nginx'], command: ['sh'] });
  await tsctl(cluster, ['network', 'create', '-d', 'overlay', 'edge']);
  const external = { edge: { external: true } };
  const start = `mkdir -p /var/lib/nginx; allowed=$$(nslookup -type=a api. | sed -n 's/^Address: //p')
    echo "user root; events {} http { access_log off; server { allow $$allowed; deny all; location / { proxy_pass http://api; } } }" >/tmp/conf
    exec nginx -e stderr -c /tmp/conf -g 'daemon off; pid /tmp/pid;'`;
  const project = (host: string): object => ({
    services: {
      api: { image, networks: ['private', 'edge'], deploy: { ...on(host), update_config: { order: 'start-first' } } },
      gate: {
        image: nginx,
        command: ['sh', '-c', start],
        networks: ['edge', 'private'],
        depends_on: ['api'],
        deploy: on('h4'),
      },
      other: { image, networks: ['private'] },
    },
    networks: { ...external, private: {} },
  });
  await Promise.all([
    deploy(cluster, 'staging', {
      services: { api: { image, hostname: 'staging', networks: ['edge'] } },
      networks: external,
    }),
    deploy(cluster, 'live', project('h4')),
  ]);
  const isServed = async (): Promise<void> => {
    const api = await onlyTask('live_api');
    const hostname = (await inTask(cluster, api, ['hostname'])).trim();
    await eventually('api reaches itself through nginx', async () =>
      (await fetchIn(cluster, api, 'http://gate/')).startsWith(hostname),
    );
  };
  await isServed();
  const other = await onlyTask('live_other');
  assert.match(await inTask(cluster, other, ['sh', '-c', 'wget -O - http://gate/ 2>&1 || true']), /403 Forbidden/);
  const gate = await onlyTask('live_gate');
  assert.deepEqual(await lookUp(gate, 'a', 'api'), await lookUp(gate, 'a', 'live_api'));
  await deploy(cluster, 'live', project('h5'));
  await isServed();
  for (const count of [3, 1]) await tsctl(cluster, ['service', 'scale', `live_api=${count}`]);
  await isServed();
  assert.equal((await onlyTask('live_gate')).task.id, gate.task.id);
});

it('dnsrr resolves a service to exactly its running tasks as it scales', async () => {
  const { image } = cluster;
  await deploy(cluster, 'rr', {
    services: {
      client: { image, deploy: { endpoint_mode: 'dnsrr' } },
      server: { image, deploy: { endpoint_mode: 'dnsrr', replicas: 3 } },
    },
    networks: { default: { ipam: { config: [{ subnet: '10.66.0.0/24' }] } } },
  });
  const client = await onlyTask('rr_client');
  const own = await addressOf(client, '10.66.0.');
  for (const count of [3, 1]) {
    await tsctl(cluster, ['service', 'scale', `rr_server=${count}`]);
    const tasks = await converged(cluster, 'rr_server', count);
    const addresses = (await Promise.all(tasks.map((task) => addressOf(task, '10.66.0.')))).sort();
    await eventually('the name has the addresses of the tasks', async () => {
      assert.deepEqual(await lookUp(client, 'a', 'server'), addresses);
      return true;
    });
    for (const target of [...addresses, 'server'])
      assert.equal(await clientSeen(() => fetchIn(cluster, client, `http://${target}/`)), own);
  }
});
