import { down, type Lab } from '../../deploy/lab/index.ts';
import { agentSocket, bootHosts, rootOf, startAgent, usedCpuMs } from './bench-hosts.ts';
import { DockerClient } from './docker-client.ts';
import { dockerSocket, startDocker } from './docker-daemon.ts';
import { dockerDirectories, peerFile } from './newest-peers.ts';

/** One of the two that are compared. */
export interface Engine {
  readonly name: 'Tallship' | 'Docker';
  readonly host: string;
  /** The API socket's path on that host. */
  readonly socket: string;
  readonly docker: DockerClient;
  /** Processor time that all of its host has used so far, in milliseconds. */
  readonly cpuMs: () => number;
}

export interface Engines {
  readonly lab: Lab;
  /** Docker's own command line, as old as the Docker beside it: it drives both. */
  readonly client: string;
  readonly all: readonly [own: Engine, peer: Engine];
  close(): Promise<void>;
}

/** Two hosts of their own, one with Tallship's agent as it is installed, one with Docker, and a registry for both. */
export async function openEngines(): Promise<Engines> {
  const client = peerFile('usr/bin/docker');
  const lab = await bootHosts('bench-runtime', 2);
  try {
    await Promise.all([startAgent(lab, 'h1'), startDocker(lab, 'h2', dockerDirectories())]);
    const all: Engines['all'] = [
      await engineOf(lab, 'h1', 'Tallship', agentSocket),
      await engineOf(lab, 'h2', 'Docker', dockerSocket),
    ];
    return { lab, client, all, close: () => down(lab) };
  } catch (error) {
    await down(lab);
    throw error;
  }
}

async function engineOf(lab: Lab, host: string, name: Engine['name'], socket: string): Promise<Engine> {
  const root = await rootOf(lab, host);
  return { name, host, socket, docker: new DockerClient(root + socket), cpuMs: () => usedCpuMs(root) };
}
