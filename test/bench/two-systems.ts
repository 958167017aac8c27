import assert from 'node:assert/strict';
import { down, exec, hostNames, mainAddress, registryAddress, until, type Lab } from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { agentSocket, bootHosts, bundleDirectory, rootOf, startAgent, usedCpuMs } from './bench-hosts.ts';
import { DockerClient } from './docker-client.ts';
import { dockerSocket, startDocker } from './docker-daemon.ts';
import { dockerDirectories, peerFile } from './newest-peers.ts';

/** Tallship's bundle and Docker Swarm on identical labs, formed and driven through the API that they share. */

const box = { name: 'bench/box:1', programs: [], command: ['sh'] };
export const boxImage = `${registryAddress}/${box.name}`;

export interface Layout {
  /** Prefix of the labs' names. */
  readonly name: string;
  readonly hostCount: number;
  /** The first hosts are the managers. */
  readonly managerCount: number;
  /** `Spec` of POST /swarm/init. */
  readonly clusterSpec?: object;
  /** The directory of Tallship's programs; the working tree's when absent. */
  readonly programs?: string;
  /** Gives each host its own copy of the daemons' files. Otherwise hosts share their pages, which divides the PSS. */
  readonly privatePrograms?: boolean;
}

export interface System {
  readonly name: 'Tallship' | 'Swarm';
  readonly lab: Lab;
  root(host: string): string;
  api(host: string): DockerClient;
  startDaemon(host: string): Promise<void>;
  /** CPU time of all hosts so far. */
  cpuMs(): number;
}

/** Both are up at once, so that they can take turns. */
export function withBothSystems<T>(layout: Layout, measure: (systems: readonly System[]) => Promise<T>): Promise<T> {
  return withSystem('Tallship', layout, (own) => withSystem('Swarm', layout, (peer) => measure([own, peer])));
}

export async function withSystem<T>(
  name: System['name'],
  layout: Layout,
  measure: (system: System) => Promise<T>,
): Promise<T> {
  const lab = await bootHosts(`bench-${layout.name}-${name.toLowerCase()}`, layout.hostCount, layout.programs);
  try {
    const hosts = hostNames(lab.spec);
    const roots = await Promise.all(hosts.map((host) => rootOf(lab, host)));
    const isOwn = name === 'Tallship';
    const system: System = {
      name,
      lab,
      root: (host) => roots[hosts.indexOf(host)] ?? assert.fail(`the lab has no host ${host}`),
      api: (host) => new DockerClient(system.root(host) + (isOwn ? agentSocket : dockerSocket)),
      startDaemon: (host) => (isOwn ? startAgent(lab, host) : startDocker(lab, host, dockerDirectories())),
      cpuMs: () => roots.reduce((sum, root) => sum + usedCpuMs(root), 0),
    };
    if (layout.privatePrograms === true) for (const host of hosts) await copyPrograms(system, host);
    await pushImage(lab, box);
    for (const host of hosts) await system.startDaemon(host);
    await formCluster(system, layout);
    console.log(
      `${name}: ${await system.api('h1').versions()}; ${hosts.length} hosts, ${layout.managerCount} managing`,
    );
    return await measure(system);
  } finally {
    await down(lab);
  }
}

/** The copies are dropped from the page cache, so that they are read on demand as after a boot. */
async function copyPrograms({ name, lab }: System, host: string): Promise<void> {
  const programs =
    name === 'Tallship'
      ? [`${bundleDirectory()}/node`, 'nats-server', 'conmon']
      : ['usr/sbin/dockerd', 'usr/bin/containerd', 'usr/bin/containerd-shim-runc-v2'].map(peerFile);
  const script = `for program; do
    file=$(command -v "$program") copy=$0/$(basename "$program")
    cp "$file" "$copy"; sync "$copy"; dd if="$copy" iflag=nocache count=0
    mount --bind "$copy" "$file"
  done`;
  await exec(lab, host, ['sh', '-ec', script, `${lab.root}/${host}`, ...programs]);
}

async function formCluster(system: System, { managerCount, clusterSpec = {} }: Layout): Promise<void> {
  const addresses = (host: string): object => ({ ListenAddr: '0.0.0.0:2377', AdvertiseAddr: mainAddress(host) });
  const first = system.api('h1');
  await first.call('POST', '/swarm/init', { ...addresses('h1'), Spec: clusterSpec });
  const { JoinTokens } = await first.call<{ JoinTokens: Record<string, string> }>('GET', '/swarm');
  const hosts = hostNames(system.lab.spec);
  for (const host of hosts.slice(1)) {
    await system.api(host).callPatiently('POST', '/swarm/join', {
      ...addresses(host),
      RemoteAddrs: [`${mainAddress('h1')}:2377`],
      JoinToken: JoinTokens[hosts.indexOf(host) < managerCount ? 'Manager' : 'Worker'],
    });
  }
  await until('all nodes are ready', async () => {
    const ready = (await first.nodes()).filter(({ Status }) => Status.State === 'ready');
    const managers = ready.filter(({ ManagerStatus }) => ManagerStatus?.Reachability === 'reachable');
    return (ready.length === hosts.length && managers.length === managerCount) || undefined;
  });
}
