import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { findProgram, skipUnless } from '../../proto/testing/requirements.ts';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchIn,
  inTask,
  listServices,
  onHost,
  openCluster,
  withFile,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';

const program = findProgram('docker');
let cluster: Cluster;

async function docker(args: readonly string[], host = 'h1'): Promise<string> {
  return (await onHost(cluster, host, [program ?? 'docker', '-H', 'unix:///run/tallship/agent.sock', ...args])).trim();
}

describe(
  'Swarm features through the Docker API',
  { skip: skipUnless(program, 'the docker CLI is not installed') },
  () => {
    before(async () => (cluster = await openCluster()));
    after(() => closeCluster(cluster));

    it('scales a Compose service without changing anything else', async () => {
      const web = {
        image: cluster.image,
        init: true,
        cap_add: ['NET_ADMIN'],
        shm_size: '8m',
        tmpfs: ['/z', '/a'],
        ports: ['127.0.0.1:8099:80'],
      };
      await deploy(cluster, 'api', { services: { web } });
      const [original] = await listServices(cluster);
      await docker(['service', 'scale', '-d', 'api_web=3']);
      await docker(['service', 'update', '-d', '--replicas=2', 'api_web']);
      assert.deepEqual((await listServices(cluster))[0]?.spec, { ...original?.spec, replicas: 2 });
    });

    it('shows no completed update after scaling, which would keep the Docker CLI from waiting', async () => {
      const state = () => docker(['service', 'inspect', '-f', '{{with .UpdateStatus}}{{.State}}{{end}}', 'api_web']);
      await docker([
        'service',
        'update',
        '-d',
        '--update-parallelism=0',
        '--update-monitor=100ms',
        '--force',
        'api_web',
      ]);
      await eventually('the update has completed', async () => (await state()) === 'completed');
      await docker(['service', 'scale', '-d', 'api_web=3']);
      assert.equal(await state(), '');
    });

    it('renders a templated config, and reports an ingress address that reaches the task', async () => {
      await withFile('t', '{{ .Node.Hostname }} {{ env "A" }}', (path) =>
        docker(['config', 'create', '--template-driver=golang', 'page', path]),
      );
      const options = [
        '--init',
        '--replicas=2',
        '--replicas-max-per-node=1',
        '-p',
        '8098:80',
        '-e',
        'A={{b}}',
        '--config=src=page,target=/www/page',
      ];
      await docker(['service', 'create', '-d', '--name=pages', ...options, cluster.image]);
      const [client, server] = await converged(cluster, 'pages', 2);
      assert.ok(client && server);
      assert.equal(await inTask(cluster, client, ['cat', '/www/page']), `${client.host} {{b}}`);
      const format = '{{range .NetworksAttachments}}{{.Network.ID}}/{{index .Addresses 0}}{{end}}';
      const [network = '', address] = (await docker(['inspect', '--type=task', '-f', format, server.task.id])).split(
        '/',
      );
      assert.equal(await docker(['network', 'inspect', '-f', '{{.Name}} {{.Ingress}}', network]), 'ingress true');
      await eventually(
        'the task answers',
        async () => (await fetchIn(cluster, client, `http://${address}:8098/page`)) === `${server.host} {{b}}`,
      );
    });

    it('takes and keeps Raft snapshots as configured', async (test) => {
      test.after(() => docker(['swarm', 'update', '--snapshot-interval=0', '--max-snapshots=0']));
      await docker(['swarm', 'update', '--snapshot-interval=1', '--max-snapshots=2']);
      const seen = new Set<string>();
      let writes = 0;
      await eventually('two old snapshots are kept while others expire', async () => {
        await docker(['service', 'update', '-d', `--label-add=write=${(writes += 1)}`, 'pages']);
        const kept = (await onHost(cluster, 'h1', ['ls', '/var/lib/tallship/manager/raft'])).match(/^old-.*/gm) ?? [];
        for (const name of kept) seen.add(name);
        return kept.length === 2 && seen.size > 3;
      });
    });
  },
);
