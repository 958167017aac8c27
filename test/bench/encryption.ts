import { down, exec, mainAddress, type Lab } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { converged, deploy, openOwnCluster, tsctl, type Cluster } from '../e2e/cluster.ts';
import { measurePath, type End, type Path } from './network-paths.ts';
import { quantile } from './samples.ts';

/** Containers on an encrypted overlay network, beside a plain WireGuard tunnel between the same two hosts. They take turns. */

export const parts = ['quick'];
const port = 9000;

/** Set up as wg-quick would: in the kernel if possible, with the default MTU of 1420. */
async function plainTunnel(lab: Lab): Promise<Path> {
  const shell = (number: number, script: string): Promise<string> => exec(lab, `h${number}`, ['sh', '-ec', script]);
  for (const number of [1, 2]) {
    await shell(
      number,
      `ip link add plain type wireguard || wireguard-go plain
      wg genkey | wg set plain listen-port 51820 private-key /dev/stdin
      ip address add 192.0.2.${number}/24 dev plain && ip link set plain up`,
    );
  }
  for (const peer of [1, 2]) {
    const key = (await shell(peer, 'wg show plain public-key')).trim();
    await shell(
      3 - peer,
      `wg set plain peer ${key} allowed-ips 192.0.2.${peer} endpoint ${mainAddress(`h${peer}`)}:51820`,
    );
  }
  const [client, server] = [
    { host: 'h1', enter: [] },
    { host: 'h2', enter: [] },
  ];
  return { name: 'TCP', client, server, address: '192.0.2.2', port };
}

async function encryptedOverlay(cluster: Cluster): Promise<Path> {
  await pushImage(cluster.lab, { name: 'test/box:1', programs: [], command: ['sleep', '3600'] });
  const on = (host: string, address: string): object => ({
    image: cluster.image,
    networks: { default: { ipv4_address: address } },
    deploy: { placement: { constraints: [`node.hostname==${host}`] } },
  });
  await deploy(cluster, 'bench', {
    services: { h1: on('h1', '10.20.0.101'), h2: on('h2', '10.20.0.102') },
    networks: { default: { driver_opts: { encrypted: '' }, ipam: { config: [{ subnet: '10.20.0.0/24' }] } } },
  });
  const endOn = async (host: string): Promise<End> => {
    const ids = (await converged(cluster, `bench_${host}`, 1)).map(({ task }) => task.status.containerId);
    const pid = await tsctl(cluster, ['container', 'inspect', '-f', '{{.State.Pid}}', ...ids], { on: host });
    return { host, enter: ['nsenter', '-n', '-t', pid.trim()] };
  };
  return { name: 'TCP', client: await endOn('h1'), server: await endOn('h2'), address: '10.20.0.102', port };
}

export async function run(selected: readonly string[]): Promise<object[]> {
  const cluster = await openOwnCluster('encryption', { hostCount: 2, managerCount: 1 });
  const { lab } = cluster;
  try {
    const [overlay, plain] = [await encryptedOverlay(cluster), await plainTunnel(lab)];
    const rounds: Record<'own' | 'peer', Map<string, number>>[] = [];
    while (rounds.length < (selected.includes('quick') ? 1 : 9))
      rounds.push({ own: await measurePath(lab, overlay), peer: await measurePath(lab, plain) });
    const link = await exec(lab, 'h1', ['ip', '-d', 'link', 'show', 'plain']);
    console.log(link.includes('wireguard') ? 'kernel WireGuard' : 'wireguard-go');
    return [...(rounds[0]?.own.keys() ?? [])].map((what) => {
      const median = (side: 'own' | 'peer'): number =>
        quantile(
          rounds.flatMap((round) => round[side].get(what) ?? []),
          0.5,
        );
      const [own, peer] = [median('own'), median('peer')];
      return { what, 'encrypted overlay': own.toFixed(2), WireGuard: peer.toFixed(2), ratio: (own / peer).toFixed(2) };
    });
  } finally {
    await down(lab);
  }
}
