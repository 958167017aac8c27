import { join } from 'node:path';
import * as lab from '../../../deploy/lab/index.ts';
import type { RunResult } from '../../../deploy/lab/index.ts';
import type { ImageRecipe } from '../../../deploy/stacks/make-image.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { skipUnless } from '../../../proto/testing/requirements.ts';
import { dockerSocket, startDocker } from '../../bench/docker-daemon.ts';
import { dockerDirectories, peerFile } from '../../bench/newest-peers.ts';
import { tolerateStalls, waitLimitMs, type Cluster } from '../../e2e/cluster.ts';
import { officialImages } from '../../e2e/compose-project/images.ts';
import { dockerCompose } from '../compose-peer.ts';

/** A host on which a user deploys projects. */
export interface Engine {
  readonly name: string;
  readonly host: string;
  readonly socket: string;
  /** The first word of Compose commands. */
  readonly compose: string;
  /** Deploys the project in the current directory. Given `--wait`, it fails unless all services become healthy. */
  readonly deploy: string;
  /** Prints the state of the project in the current directory. */
  readonly diagnose: string;
}

const docker: Engine = {
  name: 'docker-compose',
  host: 'h4',
  socket: dockerSocket,
  compose: `${dockerCompose} --progress quiet`,
  deploy: 'compose up --detach "$@"',
  diagnose: 'compose ps --all; compose logs --tail 8',
};

const tallship: Engine = {
  name: 'Tallship',
  host: 'h1',
  socket: '/run/tallship/agent.sock',
  compose: 'tsctl compose',
  deploy: 'tsctl stack deploy',
  diagnose: 'tsctl stack ps --no-trunc; tsctl stack logs --tail 8',
};

/** Docker checks only the transcripts, so it has to run when they change: `npm run test:parity`. */
export const engines: readonly Engine[] = process.env['TALLSHIP_TEST_DOCKER'] ? [docker, tallship] : [tallship];

export const projectsDirectory = join(import.meta.dirname, 'projects');

/** Each lab host has its own /var/lib, so the cluster's other hosts cannot see the projects' files. */
const checkout = '/var/lib/projects';

/** Debian 12's dockerd is older than the API versions that docker-compose 5 supports, so this is Debian 13's. */
function fetchDocker(): string | false {
  try {
    dockerDirectories();
    return false;
  } catch (error) {
    return skipUnless(false, `cannot download Debian's dockerd: ${String(error)}`);
  }
}

export const skip =
  skipUnless(dockerCompose, 'docker-compose is not installed; run test/install-programs') || fetchDocker();

function images(): ImageRecipe[] {
  const app = {
    name: 'app:1',
    programs: ['redis-server', 'redis-cli'],
    overlay: join(import.meta.dirname, 'image'),
    command: ['serve', 'echo hello'],
  };
  return [app, ...officialImages('').filter(({ name }) => /postgres|nginx/.test(name))];
}

/** Three Tallship hosts. The lab's router also serves a fourth host, which runs only Docker. */
export function describeHosts(): Cluster {
  const name = `${process.env['TALLSHIP_TEST_LAB'] ?? 'compat'}-parity`;
  const programs = process.env['TALLSHIP_TEST_BUNDLE'];
  const hosts = lab.describeLab({ name, hostCount: 3, managerCount: 1, ...(programs && { programs }) }, undefined);
  return { lab: hosts, image: `${lab.registryAddress}/app:1`, hosts: lab.hostNames(hosts.spec) };
}

export async function startHosts(cluster: Cluster): Promise<void> {
  await lab.down(cluster.lab);
  await lab.up(cluster.lab, 'agent');
  const hasDocker = engines.includes(docker);
  if (hasDocker) await lab.powerOn(cluster.lab, docker.host, 'bare');
  // The router has no DNS server. Its refusals must not be rate-limited, or each lookup of an unknown name takes seconds.
  await lab.exec(cluster.lab, lab.routerName, ['sysctl', '-w', 'net.ipv4.icmp_ratelimit=0']);
  await Promise.all([
    lab.formCluster(cluster.lab).then(() => tolerateStalls(cluster)),
    hasDocker && startDocker(cluster.lab, docker.host, dockerDirectories()),
    ...images().map((image) => pushImage(cluster.lab, image)),
    ...engines.map(({ host }) => lab.exec(cluster.lab, host, ['cp', '-r', projectsDirectory, checkout])),
  ]);
}

/** Runs a script in a project's directory, with the commands that README.md lists. */
export function runScript(cluster: Cluster, engine: Engine, project: string, script: string): Promise<RunResult> {
  const prelude = `
    export DOCKER_HOST=unix://${engine.socket} DOCKER_CONFIG=/run/docker-config
    docker() { ${peerFile('usr/bin/docker')} "$@"; }
    compose() { ${engine.compose} "$@"; }
    deploy() { ${engine.deploy} >&2; }
    get() { curl -sS --max-time 20 "http://${lab.mainAddress(engine.host)}:$1"; }`;
  // The low priority keeps a burst of commands from starving the daemons.
  const command = ['nice', '-n', '15', 'bash', '--norc', '-e', '-o', 'pipefail', '-c', `${prelude}\n${script}`];
  return lab.execResult(cluster.lab, engine.host, command, { cwd: join(checkout, project), timeoutMs: waitLimitMs });
}
