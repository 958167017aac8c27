import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchIn,
  fetchOn,
  inTask,
  openCluster,
  tsctl,
  type Cluster,
  type Replica,
} from './cluster.ts';
import { runTopic } from './compose-keys/run-topic.ts';
import { topics } from './compose-keys/topics.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });
const shell = (script: string): object => ({ command: ['sh', '-c', script] });

async function only(service: string): Promise<Replica> {
  const [replica] = await converged(cluster, service, 1);
  assert.ok(replica);
  return replica;
}

test('Compose names and ports connect before health, and a sidecar follows its service', async () => {
  const base = { image: cluster.image, init: true };
  const deployed = deploy(cluster, 'keys', {
    networks: { default: { driver: 'bridge' } },
    services: {
      web: {
        ...base,
        command: 'busybox httpd -f -h /data',
        container_name: 'front',
        hostname: 'webhost',
        ports: ['8471:80'],
        volumes: ['/data'],
        pre_start: [shell('echo hello >/data/index.html')],
        post_start: [shell('echo started >>/data/hooks')],
        pre_stop: [shell('echo stopping >>/data/hooks')],
        healthcheck: { test: 'wget -qO- http://web/healthy', interval: '500ms', retries: 1000 },
        deploy: on('h4'),
      },
      client: { ...base, entrypoint: [], links: ['web:Linked'], deploy: on('h5') },
      sidecar: {
        ...base,
        command: 'sleep 3600',
        network_mode: 'service:web',
        pid: 'service:web',
        ipc: 'service:web',
        volumes_from: ['web'],
        deploy: { restart_policy: { delay: '100ms' } },
      },
    },
  });
  const inSidecar = async (script: string): Promise<string> =>
    inTask(cluster, await only('keys_sidecar'), ['sh', '-c', script]);
  const whileStarting = async (): Promise<void> => {
    const client = await only('keys_client');
    await eventually('web answers', async () => (await fetchIn(cluster, client, 'http://web')) === 'hello\n');
    for (const name of ['front', 'webhost', 'linked', 'keys-web-1', 'web.keys_default']) {
      assert.equal(await fetchIn(cluster, client, `http://${name}`), 'hello\n', name);
    }
    await eventually(
      'the port opens',
      async () => (await fetchOn(cluster, 'h4', 'http://127.0.0.1:8471')) === 'hello\n',
    );
    const own = (await inSidecar('hostname -i')).trim();
    assert.ok((await inSidecar('wget -O /dev/null http://web 2>&1')).includes(`(${own}:80)`));
    assert.match(await inSidecar('ps; touch /data/healthy'), /httpd -f -h \/data/);
  };
  await Promise.all([deployed, whileStarting()]);
  await eventually(
    'the port answers',
    async () => (await fetchOn(cluster, 'h4', 'http://127.0.0.1:8471')) === 'hello\n',
  );

  await tsctl(cluster, ['service', 'update', '--force', '--detach', 'keys_web']);
  await eventually('the sidecar has joined the new task', async () => {
    assert.equal(await inSidecar('timeout 5 wget -qO- http://127.0.0.1/hooks'), 'started\nstopping\nstarted\n');
    return true;
  });
});

for (const topic of topics) {
  test(`keys take effect: ${topic.stack}`, { concurrency: true }, (context) => runTopic(context, cluster, topic));
}
