/** Runs one project under Debian's Docker Compose on one host, and under Tallship on two. Needs root. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { dockerSocket, startDocker } from '../../bench/docker-daemon.ts';
import { dockerDirectories, peerFile } from '../../bench/newest-peers.ts';
import {
  inTask,
  onHost,
  openOwnCluster,
  replicasOf,
  tolerateStalls,
  tsctl,
  waitLimitMs,
  type Cluster,
} from '../../e2e/cluster.ts';
import type { Engine } from './observe.ts';

export interface ProjectEngine extends Engine {
  /** Starts or stops a service's container. */
  setRunning(service: string, isRunning: boolean): Promise<unknown>;
}

const python = '/usr/bin/python3';
const dockerHost = 'h3';
const lanAddresses = { docker: '192.168.91.60', tallship: '192.168.91.61' };

/** The files of the modules that the probes load. */
function pythonModules(): string[] {
  const script = 'import select, socket, sys; print(*(getattr(one, "__file__", "") for one in sys.modules.values()))';
  return execFileSync(python, ['-ISc', script], { encoding: 'utf8' }).match(/\S+/g) ?? [];
}

/**
 * Adds the hooks that run the project `parity` of a Compose file during the current suite, in a lab with this name. The project's image is
 * `probe:1`. `servers` names the probe's server on each host that gets one. They start first, so that they join no group on Docker's bridges.
 */
export function useEngines(
  name: string,
  composeFile: string,
  servers: Readonly<Record<string, string>> = {},
): Record<'docker' | 'tallship', ProjectEngine> {
  const compose = `LAN_ADDRESS=${lanAddresses.docker} /var/cache/tallship-test/newer/docker-compose/docker-compose -f ${composeFile}`;
  let cluster: Cluster;
  const shell = (host: string, script: string, input = ''): Promise<string> =>
    onHost(cluster, host, ['sh', '-c', script], { input, timeoutMs: waitLimitMs });
  const withDocker = (script: string, input?: string): Promise<string> =>
    shell(dockerHost, `export DOCKER_HOST=unix://${dockerSocket} DOCKER_CONFIG=/run/docker-config; ${script}`, input);

  before(async () => {
    cluster = await openOwnCluster(name, { hostCount: 2, managerCount: 1 });
    await lab.powerOn(cluster.lab, dockerHost, 'bare');
    // The router has no DNS server. Its refusals must not be rate-limited, or each lookup of an unknown name takes seconds.
    await shell(lab.routerName, 'sysctl -w net.ipv4.icmp_ratelimit=0');
    const overlay = join(import.meta.dirname, 'image');
    await Promise.all([
      tolerateStalls(cluster),
      startDocker(cluster.lab, dockerHost, dockerDirectories()),
      pushImage(cluster.lab, { name: 'probe:1', programs: [python], files: pythonModules(), overlay, command: ['sh'] }),
      ...Object.entries(servers).map(([host, server]) =>
        shell(host, `setsid ${overlay}/bin/probe serve ${server} >/dev/null 2>&1 </dev/null &`),
      ),
    ]);
    await Promise.all([
      withDocker(`${compose} up --detach`),
      shell('h1', `LAN_ADDRESS=${lanAddresses.tallship} tsctl stack deploy -c ${composeFile}`),
    ]);
  });
  after(() => cluster && lab.down(cluster.lab));

  return {
    docker: {
      host: dockerHost,
      lanAddress: lanAddresses.docker,
      virtualIps: () => Promise.resolve([]),
      onHost: shell,
      async inService(service, script) {
        const client = peerFile('usr/bin/docker');
        const ids = await withDocker(`${client} ps -q -f label=com.docker.compose.service=${service}`);
        return Promise.all((ids.match(/\w+/g) ?? []).map((id) => withDocker(`${client} exec -i ${id} sh`, script)));
      },
      setRunning: (service, isRunning) => withDocker(`${compose} ${isRunning ? 'start' : 'stop'} ${service}`),
    },
    tallship: {
      host: 'h1',
      lanAddress: lanAddresses.tallship,
      async virtualIps() {
        const services = await shell('h1', 'tsctl service inspect $(tsctl service ls -q)');
        return services.match(/(10\.9\d\.0\.|fd92::)[\da-f]+/g) ?? [];
      },
      onHost: shell,
      async inService(service, script) {
        const replicas = await replicasOf(cluster, `parity_${service}`);
        return Promise.all(replicas.map((replica) => inTask(cluster, replica, ['sh', '-c', script])));
      },
      setRunning: (service, isRunning) =>
        tsctl(cluster, ['service', 'scale', `parity_${service}=${Number(isRunning)}`]),
    },
  };
}
