import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { closeCluster, deploy, onHost, openCluster, tryTsctl } from './cluster.ts';
import type { Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });

async function ask(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await tryTsctl(cluster, ['network', ...args]);
  return `${code}: ${stdout}${stderr}`;
}

test('a trace follows a connection from host to host, and names the place where it is lost', async () => {
  const { image } = cluster;
  await deploy(cluster, 'way', {
    services: {
      client: { image, deploy: on('h4') },
      server: { image, deploy: on('h1') },
      shy: { image, command: ['busybox', 'httpd', '-f', '-p', '127.0.0.1:81', '-h', '/www'], deploy: on('h1') },
    },
  });
  const found = await ask('trace', 'way_client', 'server:80');
  assert.match(found, /^0: .*way_client\.1 to way_server\.1 \S+ port 80: replied/s);
  assert.match(found, /h4 +tunnel to h1 +→ +←\n +h1 +tunnel from h4 +→ +←/);
  assert.match(await ask('trace', 'way_client.1', 'server'), /^0: .*replied/s);
  assert.match(
    await ask('trace', 'way_client', 'server:82'),
    /^1: .*nothing listens on port 82 in way_server.1; listening ports: 80/s,
  );
  assert.match(await ask('trace', 'way_client', 'shy:81'), /^1: .*way_shy.1 listens on port 81 on loopback only/s);
  assert.match(await ask('trace', 'way_client', 'nobody'), /^\d+: .*way_client.1 cannot resolve the name "nobody"/s);
  assert.match(await ask('check'), /^0: all answer: \d+ paths/);

  const closed = ['INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP'];
  await onHost(cluster, 'h1', ['iptables', '-I', ...closed]);
  try {
    assert.match(await ask('trace', 'way_client', 'server:80'), /^1: .*the firewall on h1 drops the packets/s);
    assert.match(await ask('check'), /^1: .*h4 way_client\.1 +h1 way_server\.1/s);
  } finally {
    await onHost(cluster, 'h1', ['iptables', '-D', ...closed]);
  }
});
