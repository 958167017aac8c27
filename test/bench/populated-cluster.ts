import { exec, until } from '../../deploy/lab/index.ts';
import { boxImage, withSystem, type Layout, type System } from './two-systems.ts';

/** The largest cluster that the manual promises: real daemons on every host, three managers, and ten web servers for each host. */

export interface PopulatedLayout extends Pick<Layout, 'name' | 'hostCount' | 'programs'> {
  /** Tallship's data path encryption, which `machine init` turns on. Swarm's networks are never encrypted here. */
  readonly isEncrypted: boolean;
}

export const hostCountDefault = 20;

/** Each service has as many replicas as there are hosts. The first on each network publishes a port. */
const networks = ['shop', 'blog'];
const servicesPerNetwork = 5;
const firstPort = 8080;
const webServer = ['sh', '-c', 'trap exit TERM; httpd -f -p 80 -h /etc & wait'];

export function withPopulatedCluster<T>(
  name: System['name'],
  { isEncrypted, ...layout }: PopulatedLayout,
  measure: (system: System) => Promise<T>,
): Promise<T> {
  return withSystem(name, { ...layout, managerCount: Math.min(3, layout.hostCount) }, async (system) => {
    if (isEncrypted && name === 'Tallship')
      await exec(system.lab, 'h1', ['tsctl', 'cluster', 'update', '--data-path-encryption=on']);
    await populate(system, layout.hostCount);
    return measure(system);
  });
}

/** Starts one service at a time, because all hosts share this machine's cores. */
async function populate(system: System, replicas: number): Promise<void> {
  const api = system.api('h1');
  const running = `/tasks?filters=${encodeURIComponent(JSON.stringify({ 'desired-state': ['running'] }))}`;
  let expected = 0;
  for (const [networkIndex, network] of networks.entries()) {
    await api.call('POST', '/networks/create', { Name: network, Driver: 'overlay' });
    for (let index = 0; index < servicesPerNetwork; index++) {
      const ports = index === 0 ? [{ TargetPort: 80, PublishedPort: firstPort + networkIndex }] : [];
      await api.call('POST', '/services/create', {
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
