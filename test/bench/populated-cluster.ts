import { until } from '../../deploy/lab/index.ts';
import { boxImage, withSystem, type Layout, type System } from './two-systems.ts';

/** The largest cluster that the manual promises: real daemons on every host, three managers, and ten web servers for each host. */

export interface PopulatedLayout extends Pick<Layout, 'name' | 'hostCount' | 'programs'> {
  /** Tallship's data path encryption, which `machine init` turns on. Swarm's networks are never encrypted here. */
  readonly isEncrypted: boolean;
}

export const hostCountDefault = 20;

const networks = ['shop', 'blog'];
const firstPort = 8080;
const webServer = ['sh', '-c', 'trap exit TERM; httpd -f -p 80 -h /etc & wait'];

export function withPopulatedCluster<T>(
  name: System['name'],
  { isEncrypted, ...layout }: PopulatedLayout,
  measure: (system: System) => Promise<T>,
): Promise<T> {
  const clusterSpec = isEncrypted && name === 'Tallship' ? { DataPath: { Encryption: true } } : {};
  return withSystem(name, { ...layout, clusterSpec, managerCount: Math.min(3, layout.hostCount) }, async (system) => {
    await populate(system, layout.hostCount);
    return measure(system);
  });
}

/** Starts one service at a time, because all hosts share this machine's cores. */
async function populate(system: System, hostCount: number): Promise<void> {
  // The smallest service of each network publishes a port, which most hosts forward through the routing mesh.
  const [quarter, half] = [Math.ceil(hostCount / 4), Math.ceil(hostCount / 2)];
  const sizes = [quarter, half, hostCount, 2 * hostCount - half, 2 * hostCount - quarter];
  const api = system.api('h1');
  const running = `/tasks?filters=${encodeURIComponent(JSON.stringify({ 'desired-state': ['running'] }))}`;
  let expected = 0;
  for (const [networkIndex, network] of networks.entries()) {
    await api.callPatiently('POST', '/networks/create', { Name: network, Driver: 'overlay' });
    for (const [index, replicas] of sizes.entries()) {
      const ports = index === 0 ? [{ TargetPort: 80, PublishedPort: firstPort + networkIndex }] : [];
      await api.callPatiently('POST', '/services/create', {
        Name: `${network}_web${index + 1}`,
        TaskTemplate: { ContainerSpec: { Image: boxImage, Args: webServer }, Networks: [{ Target: network }] },
        Mode: { Replicated: { Replicas: replicas } },
        // Swarm's virtual IPs and routing mesh need IPVS, which many kernels lack.
        EndpointSpec: system.name === 'Swarm' ? { Mode: 'dnsrr' } : { Ports: ports },
      });
      expected += replicas;
      const areRunning = async (): Promise<true | undefined> => {
        // An overloaded machine may cause an election.
        const tasks = await api.call<{ Status: { State: string } }[]>('GET', running).catch(() => []);
        return tasks.filter(({ Status }) => Status.State === 'running').length === expected || undefined;
      };
      await until(`${expected} tasks are running`, areRunning, { timeoutMs: 300_000, pauseMs: 500 });
    }
  }
}
