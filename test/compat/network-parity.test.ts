/**
 * Runs one project under Debian's Docker Compose on one host, and under Tallship on two. What programs see must differ in exactly the ways
 * that the manual lists. Needs root.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { installOnDemand } from '../../proto/testing/requirements.ts';
import { dockerSocket, startDocker } from '../bench/docker-daemon.ts';
import { dockerDirectories, peerFile } from '../bench/newest-peers.ts';
import {
  eventually,
  inTask,
  onHost,
  openOwnCluster,
  replicasOf,
  tolerateStalls,
  waitLimitMs,
  type Cluster,
} from '../e2e/cluster.ts';
import { skip as withoutDocker } from './compose-parity/engines.ts';
import { differences } from './network-parity/differences.ts';
import { observe, type Engine, type Observations } from './network-parity/observe.ts';

const directory = join(import.meta.dirname, 'network-parity');
const composeFile = join(directory, 'compose.yaml');
const probe = join(directory, 'image/bin/probe');
const python = '/usr/bin/python3';
const compose = `/var/cache/tallship-test/newer/docker-compose/docker-compose -f ${composeFile}`;
const dockerHost = 'h3';

/** The files of the modules that the probe loads. */
function pythonModules(): string[] {
  const script = 'import select, socket, sys; print(*(getattr(one, "__file__", "") for one in sys.modules.values()))';
  return execFileSync(python, ['-ISc', script], { encoding: 'utf8' }).match(/\S+/g) ?? [];
}

function withDifferences(underDocker: Observations): Observations {
  let seen = underDocker;
  for (const [subject, changes] of Object.entries(differences))
    for (const change of changes) {
      assert.notDeepEqual(change(seen), seen, `the difference "${subject}" has a part that applies to nothing`);
      seen = change(seen);
    }
  return seen;
}

describe("a container's network", { skip: withoutDocker || installOnDemand('docker-compose') }, () => {
  let cluster: Cluster;

  const shell = (host: string, script: string, input = ''): Promise<string> =>
    onHost(cluster, host, ['sh', '-c', script], { input, timeoutMs: waitLimitMs });
  const withDocker = (script: string, input?: string): Promise<string> =>
    shell(dockerHost, `export DOCKER_HOST=unix://${dockerSocket} DOCKER_CONFIG=/run/docker-config; ${script}`, input);

  const docker: Engine = {
    host: dockerHost,
    lanAddress: '192.168.91.60',
    virtualIps: () => Promise.resolve([]),
    onHost: shell,
    async inService(service, script) {
      const client = peerFile('usr/bin/docker');
      const ids = await withDocker(`${client} ps -q -f label=com.docker.compose.service=${service}`);
      return Promise.all((ids.match(/\w+/g) ?? []).map((id) => withDocker(`${client} exec -i ${id} sh`, script)));
    },
  };
  const tallship: Engine = {
    host: 'h1',
    lanAddress: '192.168.91.61',
    async virtualIps() {
      const services = await shell('h1', 'tsctl service inspect $(tsctl service ls -q)');
      return services.match(/(10\.9\d\.0\.|fd92::)[\da-f]+/g) ?? [];
    },
    onHost: shell,
    async inService(service, script) {
      const replicas = await replicasOf(cluster, `parity_${service}`);
      return Promise.all(replicas.map((replica) => inTask(cluster, replica, ['sh', '-c', script])));
    },
  };

  before(async () => {
    cluster = await openOwnCluster('network-parity', { hostCount: 2, managerCount: 1 });
    await lab.powerOn(cluster.lab, dockerHost, 'bare');
    // The router has no DNS server. Its refusals must not be rate-limited, or each lookup of an unknown name takes seconds.
    await shell(lab.routerName, 'sysctl -w net.ipv4.icmp_ratelimit=0');
    const image = { name: 'probe:1', programs: [python], files: pythonModules(), overlay: join(directory, 'image') };
    await Promise.all([
      tolerateStalls(cluster),
      startDocker(cluster.lab, dockerHost, dockerDirectories()),
      pushImage(cluster.lab, { ...image, command: ['sh'] }),
      ...Object.entries({ h1: 'host', h2: 'outside', [dockerHost]: 'host', [lab.routerName]: 'outside' }).map(
        ([host, name]) => shell(host, `setsid ${probe} serve ${name} >/dev/null 2>&1 </dev/null &`),
      ),
    ]);
    await Promise.all([
      withDocker(`LAN_ADDRESS=${docker.lanAddress} ${compose} up --detach`),
      shell('h1', `LAN_ADDRESS=${tallship.lanAddress} tsctl stack deploy -c ${composeFile}`),
    ]);
  });
  after(() => cluster && lab.down(cluster.lab));

  it('looks as it does under Compose, apart from the known differences', async () => {
    // On a busy machine, a probe can miss an answer.
    await eventually(
      'the observations agree',
      async () => {
        const [underDocker, underTallship] = await Promise.all([observe(docker, probe), observe(tallship, probe)]);
        const unanswered = Object.keys(underDocker).filter((key) => underDocker[key]?.length === 0);
        assert.deepEqual(unanswered, ['client: IPv6 routes', 'client: AAAA without IPv6', 'hidden: IPv6 routes']);
        const unreachable = Object.keys(underDocker).filter((key) => underDocker[key]?.includes('unreachable'));
        assert.deepEqual(unreachable, ['client: another network', 'hidden: outside']);
        assert.deepEqual(underTallship, withDifferences(underDocker));
        return true;
      },
      3 * waitLimitMs,
    );
  });
});

it('the manual lists the known differences', () => {
  const manual = readFileSync(join(import.meta.dirname, '../../deploy/docs/reference/networking.md'), 'utf8');
  const section = manual.split(/^#+ /m).find((text) => text.startsWith('Differences from Compose')) ?? '';
  const [, ...subjects] = [...section.matchAll(/^\| (.+?) \|/gm)].map(([, subject]) => subject);
  assert.deepEqual(subjects, Object.keys(differences));
});
