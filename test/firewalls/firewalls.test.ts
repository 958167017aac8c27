import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { dockerSocket, startDocker } from '../bench/docker-daemon.ts';
import { dockerPackages, fetchPrograms } from '../bench/peer-programs.ts';
import { converged, deploy, eventually, fetchIn, fetchOn, onHost, openOwnCluster } from '../e2e/cluster.ts';
import type { Cluster, Replica } from '../e2e/cluster.ts';

/* Debian's firewalld, ufw and dockerd on the first of two lab hosts. Needs root, and downloads the packages. */

const firewalld = ['firewalld', 'python3-firewall', 'python3-nftables', 'python3-dbus', 'python3-gi', 'dbus-daemon'];
const programs = fetchPrograms([...dockerPackages, ...firewalld, 'gir1.2-glib-2.0', 'libgirepository-1.0-1', 'ufw']);
let cluster: Cluster;
const www = join(import.meta.dirname, '../e2e/box');
const outside = 'http://192.168.91.1:8000/';
const serveOnHost = 'mkdir /run/www; echo host to anyone >/run/www/index.html; busybox httpd -p 8000 -h /run/www';
const engine = 'docker -H unix:///run/tallship/agent.sock';
const clusterPorts = ['2377/tcp', '2378/tcp', '4222/tcp', '6222/tcp', '4789/udp', '4790/udp'];
const tasks: Replica[] = [];

const shell = (script: string): Promise<string> => onHost(cluster, 'h1', ['sh', '-ec', script], { timeoutMs: 300_000 });

async function assertReachable(url: string, from?: Replica): Promise<void> {
  const fetch = (): Promise<string> =>
    from === undefined ? fetchOn(cluster, 'router', url) : fetchIn(cluster, from, url);
  await eventually(`${from?.host ?? 'a client'} reaches ${url}`, async () => (await fetch()).includes(' to '));
}

/** Each task has a UDP range of its own, and answers on a port in its middle. */
const udpPortOf = (number: number): number => 20_500 + 1000 * number;
const datagrams = [process.execPath, join(import.meta.dirname, 'datagrams.ts')];
const enter = ({ task }: Replica): string[] => [
  'nsenter',
  `--net=/run/tallship/network/namespaces/${task.status.containerId}`,
];

async function assertAnswered(address: string, port: number, from?: Replica): Promise<void> {
  const ask = [...(from === undefined ? [] : enter(from)), ...datagrams, 'ask', address, String(port)];
  await eventually(
    `${from?.host ?? 'a client'} gets an answer from ${address}, UDP port ${port}`,
    async () => (await onHost(cluster, from?.host ?? 'router', ask)) === `port ${port}`,
  );
}

/** Outbound traffic, the overlay with multicast and broadcast, and the routing mesh with port ranges, in both directions and families. */
async function assertConnected(): Promise<void> {
  await assertReachable(outside, tasks[0]);
  await assertReachable('http://one/', tasks[1]);
  for (const group of ['239.1.2.3', '255.255.255.255']) {
    await assertAnswered(group, udpPortOf(2), tasks[0]);
    await assertAnswered(group, udpPortOf(1), tasks[1]);
  }
  for (const address of cluster.hosts.flatMap(lab.addressesOf))
    for (const number of [1, 2]) {
      for (const port of [`808${number}`, `8${number}05`])
        await assertReachable(`http://${address.includes(':') ? `[${address}]` : address}:${port}/`);
      // Only the first ports of a long range are relayed from IPv6 to a program that listens on IPv4.
      if (!address.includes(':')) await assertAnswered(address, udpPortOf(number));
    }
}

async function assertConnectedWhenEncrypted(reload: string): Promise<void> {
  await shell('tsctl cluster update --data-path-encryption on');
  await eventually('the VXLAN port closes', async () => (await shell('ss -Huln sport = :4789')) === '');
  await shell(reload);
  await assertConnected();
  await shell('tsctl cluster update --data-path-encryption off');
}

async function assertHostIsFiltered(): Promise<void> {
  assert.equal(await fetchOn(cluster, 'router', 'http://192.168.91.11:8000/'), '');
}

before(async () => {
  cluster = await openOwnCluster('walls', { hostCount: 2, managerCount: 1 });
  // Starting a firewall interrupts sessions briefly, and the tasks must stay the same.
  await shell('tsctl cluster update --dispatcher-heartbeat 20s');
  const command = ['busybox', 'httpd', '-f', '-p', '0.0.0.0:80', '-h', '/www'];
  await pushImage(cluster.lab, { name: 'test/box:1', programs: [], overlay: www, command, exposedPorts: [] });
  const service = (number: number): object => ({
    image: cluster.image,
    ports: [
      `808${number}:80`,
      `8${number}00-8${number}09:75-84`,
      `2${number}000-2${number}999:2${number}000-2${number}999/udp`,
    ],
    deploy: { placement: { constraints: [`node.hostname==h${number}`] } },
  });
  await deploy(cluster, 'app', { services: { one: service(1), two: service(2) } });
  for (const name of ['app_one', 'app_two']) tasks.push(...(await converged(cluster, name, 1)));
  for (const [index, task] of tasks.entries()) {
    const server = [...enter(task), ...datagrams, 'serve', String(udpPortOf(index + 1))];
    await onHost(cluster, task.host, ['sh', '-c', 'setsid "$@" >/dev/null 2>&1 </dev/null &', 'sh', ...server]);
  }
  for (const host of ['router', 'h1']) await onHost(cluster, host, ['sh', '-ec', serveOnHost]);
  await assertReachable('http://192.168.91.11:8000/');
  await onHost(cluster, 'h1', ['bash', join(import.meta.dirname, 'set-up-host'), join(programs[0] ?? '', '../..')]);
});

after(() => lab.down(cluster.lab));

test('containers stay connected when firewalld starts and reloads', async (t) => {
  await shell(`firewall-offline-cmd ${clusterPorts.map((port) => `--add-port=${port}`).join(' ')}
    setsid firewalld --nofork --nopid >/run/firewalld.log 2>&1 </dev/null & echo $! >/run/firewalld.pid`);
  t.after(() => shell('kill $(cat /run/firewalld.pid); while nft list tables | grep -q firewalld; do sleep 0.2; done'));
  await eventually('firewalld runs', async () => (await shell('firewall-cmd --state')).trim() === 'running');
  await assertHostIsFiltered();
  await assertConnected();
  await shell('firewall-cmd --complete-reload');
  await assertConnected();
  await assertConnectedWhenEncrypted('firewall-cmd --complete-reload');
  await shell(`${engine} network create -d bridge -o com.docker.network.bridge.name=custom0 later`);
  assert.match(await shell(`tsctl run --rm --network later ${cluster.image} wget -qO- ${outside}`), / to /);
  await shell(`${engine} network rm later`);
  await eventually(
    'the bridge leaves the zone',
    async () => !(await shell('firewall-cmd --get-active-zones')).includes('custom0'),
  );
});

test('containers stay connected when ufw is enabled and reloaded', async (t) => {
  t.after(() => shell('ufw disable'));
  await shell(`for port in ${clusterPorts.join(' ')}; do ufw allow $port; done; ufw logging off; ufw --force enable`);
  await assertHostIsFiltered();
  await assertConnected();
  await shell('ufw reload');
  await assertConnected();
  await assertConnectedWhenEncrypted('ufw reload');
});

test('Docker and Tallship run containers on the same host', async () => {
  await startDocker(cluster.lab, 'h1', programs);
  const docker = `docker -H unix://${dockerSocket}`;
  // As when Docker is the one that enables forwarding.
  await shell(`iptables -P FORWARD DROP; ${docker} run -d --name web -p 8090:80 ${cluster.image}`);
  await assertConnected();
  await assertReachable('http://192.168.91.11:8090/');
  await assertReachable('http://192.168.91.11:8090/', tasks[0]);
  for (const url of [outside, 'http://192.168.91.11:8081/', 'http://192.168.91.11:8082/'])
    assert.match(await shell(`${docker} exec web timeout 20 wget -qO- ${url}`), / to /);
});
