import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { execResult } from '../../deploy/lab/index.ts';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import { closeCluster, converged, eventually, listTasks, openCluster, waitLimitMs, withFile } from './cluster.ts';
import type { Cluster } from './cluster.ts';

/** Docker's own command line against a manager: whoever ran a swarm goes on as before. */

const program = findProgram('docker');
const reason = skipUnless(program, 'the docker CLI is not installed; run test/install-programs');

let cluster: Cluster;

async function tryDocker(args: readonly string[], host = 'h1'): Promise<{ code: number; text: string }> {
  const command = ['env', 'DOCKER_HOST=unix:///run/tallship/agent.sock', program ?? 'docker', ...args];
  const { code, stdout, stderr } = await execResult(cluster.lab, host, command, { timeoutMs: waitLimitMs });
  return { code, text: `${stdout}${stderr}`.trim() };
}

async function docker(...args: readonly string[]): Promise<string> {
  const { code, text } = await tryDocker(args);
  assert.equal(code, 0, `docker ${args.join(' ')}: ${text}`);
  return text;
}

describe("Docker's command line on a manager", { skip: reason }, () => {
  before(async () => (cluster = await openCluster()));
  after(() => closeCluster(cluster));

  it('shows the nodes, and says on a worker where to go', async () => {
    assert.equal((await docker('node', 'ls', '--format', '{{.Hostname}}')).split('\n').length, 5);
    assert.equal(await docker('info', '--format', '{{.Swarm.LocalNodeState}} {{.Swarm.Managers}}'), 'active 3');
    const { code, text } = await tryDocker(['node', 'ls'], 'h4');
    assert.equal(code, 1);
    assert.match(text, /This node is not a swarm manager\. Worker nodes can't be used/);
  });

  it('creates a service and waits for it, updates it and rolls it back', async () => {
    const quick = [
      ...['update', 'rollback'].flatMap((what) => [`--${what}-monitor=100ms`, `--${what}-parallelism=0`]),
      '--stop-grace-period=1s',
    ];
    const wanted = ['--name', 'web', '--replicas', '2', '--env', 'A=1', ...quick];
    await docker('service', 'create', '--quiet', ...wanted, cluster.image);
    assert.equal(await docker('service', 'ls', '--format', '{{.Name}} {{.Mode}} {{.Replicas}}'), 'web replicated 2/2');
    // The command line puts variables into any order.
    const format = '{{range .Spec.TaskTemplate.ContainerSpec.Env}}{{println .}}{{end}}';
    const environment = async (): Promise<string> =>
      (await docker('service', 'inspect', 'web', '--format', format)).split('\n').toSorted().join(' ');
    await docker('service', 'update', '--quiet', '--env-add', 'B=2', 'web');
    assert.equal(await environment(), 'A=1 B=2');
    await docker('service', 'rollback', '--quiet', 'web');
    assert.equal(await environment(), 'A=1');
    await docker('service', 'rm', 'web');
  });

  it('is warned of a second copy of a volume, and refused one of a database', async () => {
    const create = (name: string, target: string): ReturnType<typeof tryDocker> => {
      const mount = `--mount=source=${name},target=${target}`;
      const nowhere = ['--replicas=2', '--reserve-memory=1000000G'];
      return tryDocker(['service', 'create', '--detach', `--name=${name}`, mount, ...nowhere, cluster.image]);
    };
    const warning = /separate copy of volume uploads on each node/;
    assert.match((await create('uploads', '/files')).text, warning);
    assert.match(await docker('service', 'scale', '--detach', 'uploads=3'), warning);
    await docker('service', 'rm', 'uploads');
    const { code, text } = await create('rows', '/var/lib/postgresql/data');
    assert.equal(code, 1);
    assert.match(text, /volume rows holds a database, so a second task would be a second server/);
  });

  it('deploys a stack with all that belongs to it, and takes it away', async () => {
    const compose = {
      version: '3.9',
      services: {
        web: { image: cluster.image, init: true, networks: ['front'], secrets: ['key'], deploy: { replicas: 2 } },
      },
      networks: { front: {} },
      secrets: { key: { file: '/etc/hostname' } },
    };
    await withFile('stack.yaml', JSON.stringify(compose), (path) =>
      docker('stack', 'deploy', '--detach', '-c', path, 'shop'),
    );
    await converged(cluster, 'shop_web', 2);
    await eventually(
      'only its network is listed',
      async () => (await docker('network', 'ls', '--filter', 'scope=swarm', '--format', '{{.Name}}')) === 'shop_front',
    );
    const { code, text } = await tryDocker(['secret', 'rm', 'shop_key']);
    assert.equal(code, 1);
    assert.match(text, /secret 'shop_key' is in use by the following service: shop_web/);
    await docker('stack', 'rm', 'shop');
    await eventually('all tasks are gone', async () => (await listTasks(cluster)).length === 0);
    await eventually(
      'the network is gone',
      async () => (await docker('network', 'ls', '--filter', 'scope=swarm', '--quiet')) === '',
    );
    assert.equal(await docker('secret', 'ls', '--quiet'), '');
  });
});
