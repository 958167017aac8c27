import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import {
  deploy,
  eventually,
  killAgent,
  onHost,
  openOwnCluster,
  tolerateStalls,
  tryTsctl,
  tsctl,
  waitLimitMs,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';

/* Two hosts on different sides of the router. Faults and open connections are in agent/network/wireguard/tunnel.test.ts. */

const skip = skipUnless(['wg', 'wireguard-go', 'tcpdump'].every(findProgram), 'needs wg, wireguard-go and tcpdump');
const inTunnel = 'nsenter --net=/run/tallship/network/namespaces/wireguard';
let cluster: Cluster;

const shell = (host: string, script: string): Promise<string> =>
  onHost(cluster, host, ['sh', '-ec', script], { timeoutMs: waitLimitMs });

/** Sends a marker from h1 to h2 along each path, and returns the paths on which the router saw it. */
async function readablePaths(): Promise<string[]> {
  const marker = `marker-${Date.now()}`;
  const client = `nsenter -n -t $(pgrep -xf 'sleep 3600' | tail -1)`;
  const paths = {
    plain: `${client} curl 10.21.0.100`,
    secret: `${client} curl 10.22.0.100`,
    created: `${client} curl 10.23.0.100`,
    mesh: 'curl 127.0.0.1:8080',
  };
  const sync = (text: string): Promise<void> =>
    eventually('the capture has caught up', async () => {
      await shell('h1', `bash -c 'echo ${marker}-${text} >/dev/udp/${lab.mainAddress('h2')}/9'`);
      return (await shell(lab.routerName, `grep -ac ${marker}-${text} /run/capture`)) !== '';
    });
  await sync('start');
  for (const [name, curl] of Object.entries(paths))
    await eventually(`${name} answers`, async () =>
      (await shell('h1', `${curl} -sm 5 -A ${marker}-${name}`)).includes(' to '),
    );
  await sync('end');
  const seen = await shell(lab.routerName, `grep -aoE '${marker}-[a-z]+' /run/capture`);
  return Object.keys(paths).filter((name) => seen.includes(`${marker}-${name}`));
}

describe('network encryption', { skip }, () => {
  before(async () => {
    cluster = await openOwnCluster('wireguard', { hostCount: 2, managerCount: 1 });
    await tolerateStalls(cluster);
    const command = ['busybox', 'httpd', '-f', '-p', '80', '-h', '/www'];
    await pushImage(cluster.lab, {
      name: 'test/box:1',
      programs: [],
      overlay: join(import.meta.dirname, 'box'),
      command,
    });
    const on = (host: string): object => ({
      image: cluster.image,
      deploy: { placement: { constraints: [`node.hostname==${host}`] } },
    });
    const networks = {
      plain: { ipv4_address: '10.21.0.100' },
      secret: { ipv4_address: '10.22.0.100' },
      created: { ipv4_address: '10.23.0.100' },
    };
    await shell('h1', 'tsctl network create -d overlay --opt encrypted --subnet 10.23.0.0/24 created');
    await deploy(cluster, 'app', {
      services: {
        client: { ...on('h1'), command: ['sleep', '3600'], networks: Object.keys(networks) },
        server: { ...on('h2'), ports: ['8080:80'], networks },
      },
      networks: {
        plain: { ipam: { config: [{ subnet: '10.21.0.0/24' }] } },
        secret: { ipam: { config: [{ subnet: '10.22.0.0/24' }] }, driver_opts: { encrypted: '' } },
        created: { external: true },
      },
    });
    await shell(
      lab.routerName,
      'setsid tcpdump -i any -s 600 --immediate-mode -U -w - >/run/capture 2>/dev/null </dev/null &',
    );
  });
  after(() => lab.down(cluster.lab));

  it('hides only the networks with the encrypted option', async () => {
    assert.deepEqual(await readablePaths(), ['plain', 'mesh']);
  });

  it('hides all networks and the routing mesh with the cluster setting', async () => {
    await tsctl(cluster, ['cluster', 'update', '--data-path-encryption', 'on']);
    for (const host of cluster.hosts)
      await eventually(
        `${host} closes the VXLAN port`,
        async () => (await shell(host, 'ss -Huln sport = :4789')) === '',
      );
    assert.deepEqual(await readablePaths(), []);
  });

  it('rotates keys, also after an agent restart, and stores no private key', async () => {
    const keys = async (): Promise<string[]> =>
      (await Promise.all(cluster.hosts.map((host) => shell(host, `${inTunnel} wg show ts-wg private-key`)))).map(
        (key) => key.trim(),
      );
    const old = await keys();
    await killAgent(cluster, 'h2');
    assert.deepEqual(await keys(), old);
    await tsctl(cluster, ['cluster', 'update', '--rotate-data-path-keys']);
    await eventually('both keys are new', async () => (await keys()).every((key) => !old.includes(key)));
    assert.deepEqual(await readablePaths(), []);
    assert.equal(await shell('h1', `grep -rlsF -e ${(await keys()).join(' -e ')} /var/lib/tallship || true`), '');
  });

  it('names a failed handshake in `network check`', async () => {
    await shell(lab.routerName, 'iptables -I FORWARD -p udp --dport 4790 -j DROP');
    // New keys end the sessions that are still valid.
    await tsctl(cluster, ['cluster', 'update', '--rotate-data-path-keys']);
    for (const host of cluster.hosts)
      await eventually(`${host} has no session`, async () =>
        (await shell(host, `${inTunnel} wg show ts-wg latest-handshakes`)).trim().endsWith('\t0'),
      );
    await eventually('the check names the handshake', async () => {
      const { stdout } = await tryTsctl(cluster, ['network', 'check', '--output', 'report']);
      assert.match(stdout, /WireGuard handshake with h[12] at \S+ failed/);
      return JSON.parse(stdout).passed === false;
    });
  });

  it('drops the key of a removed node', async () => {
    await tsctl(cluster, ['node', 'rm', '--force', 'h2']);
    await eventually('h1 has no peer', async () => (await shell('h1', `${inTunnel} wg show ts-wg peers`)) === '');
  });
});
