/** The app of the benchmark `commands`, and the two CLIs that deploy it. */
import { writeFileSync } from 'node:fs';
import { exec } from '../../deploy/lab/index.ts';
import { peerFile } from './newest-peers.ts';
import { boxImage, type System } from './two-systems.ts';

const commandMsMax = 600_000;

/** A Compose service that listens as soon as it starts, and exits as soon as it is signalled, without finishing its requests. */
export function webServer(release: number): object {
  const script = 'hostname >/tmp/index.html; exec httpd -f -p 80 -h /tmp';
  return { image: boxImage, init: true, command: ['sh', '-c', script], environment: { RELEASE: String(release) } };
}

/** Writes a Compose file to the first host, and returns the arguments that deploy it and wait. */
export function deployArguments(system: System, stack: string, services: object): string[] {
  const file = `/run/${stack}.yaml`;
  writeFileSync(system.root('h1') + file, JSON.stringify({ services }));
  return ['stack', 'deploy', '-c', file, ...(system.name === 'Swarm' ? ['--detach=false'] : []), stack];
}

/** Runs the system's CLI on the first host, and returns the seconds that it took. Throws if the command fails. */
export async function timeCommand(system: System, args: readonly string[]): Promise<number> {
  const program = system.name === 'Swarm' ? peerFile('usr/bin/docker') : 'tsctl';
  const startMs = performance.now();
  await exec(system.lab, 'h1', [program, ...args], { timeoutMs: commandMsMax });
  return (performance.now() - startMs) / 1000;
}
