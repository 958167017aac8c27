import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  closeCluster,
  converged,
  fetchIn,
  onHost,
  openCluster,
  tryTsctl,
  tsctl,
  withFile,
  type Cluster,
  type Replica,
} from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

/** Each host of the lab has its own /var/lib. */
const directory = '/var/lib/ties';

async function only(service: string): Promise<Replica> {
  const [replica] = await converged(cluster, `ties_${service}`, 1);
  return replica ?? assert.fail();
}

async function deployFrom(on: string, version: string): Promise<string> {
  const base = { image: cluster.image, init: true };
  const compose = {
    services: {
      stick: { ...base, devices: [`${directory}/by-id:/dev/ttyUSB0`], environment: { version } },
      files: { ...base, volumes: ['files:/data'], command: 'httpd -f -p 81 -h /data', ports: ['8491:80'] },
      lan: { ...base, networks: ['lan'] },
      server: { ...base, network_mode: 'host', command: 'httpd -f -p 8492 -h /etc' },
      client: {
        ...base,
        extra_hosts: ['host.docker.internal:host-gateway'],
        environment: { version },
      },
      local: { ...base, command: 'httpd -f -p 127.0.0.1:80', ports: ['8493:80'] },
    },
    volumes: { files: { driver_opts: { type: 'none', o: 'bind', device: `${directory}/files` } } },
    networks: { lan: { driver: 'macvlan', driver_opts: { parent: 'ties0' } } },
  };
  const { code, stdout, stderr } = await withFile('compose.yaml', JSON.stringify(compose), (path) =>
    tryTsctl(cluster, ['stack', 'deploy', '-c', path, 'ties'], { on }),
  );
  assert.equal(code, 0, stderr);
  return stdout + stderr;
}

test('a stack finds the hosts that it is tied to, and the deploy names ports that lead nowhere', async (t) => {
  const run = (host: string, script: string): Promise<string> => onHost(cluster, host, ['sh', '-ec', script]);
  await run('h4', `mkdir ${directory}; cd ${directory}; mknod stick c 1 3; ln -s stick by-id`);
  await run('h5', `mkdir -p ${directory}/files; echo here >${directory}/files/note`);
  await run('h3', 'ip link add ties0 up type bridge');
  t.after(async () => {
    await tsctl(cluster, ['stack', 'rm', 'ties']);
    await run('h3', 'ip link del ties0');
    for (const host of ['h4', 'h5']) await run(host, `rm -r ${directory}`);
  });

  await deployFrom('h2', '1');
  const output = await deployFrom('h1', '2');
  assert.match(output, /= host-gateway: h2; used by ties_client/);
  const replicas = await Promise.all(['stick', 'files', 'lan', 'server', 'client'].map(only));
  assert.deepEqual(
    replicas.map(({ host }) => host),
    ['h4', 'h5', 'h3', 'h2', 'h2'],
  );
  assert.match(await fetchIn(cluster, await only('client'), 'http://host.docker.internal:8492/hostname'), /h2/);
  assert.match(await fetchIn(cluster, await only('files'), 'http://localhost:81/note'), /here/);
  assert.match(output, /service ties_files: nothing listens on container port 80.*it listens on port 81/);
  assert.match(output, /warning: service ties_local: it listens on port 80 only at localhost/);

  const command = ['stack', 'ps', 'ties'];
  const inTerminal = (flag: string): Promise<string> =>
    run('h1', `script -qec 'stty cols 80; tsctl ${command.join(' ')} ${flag}' /dev/null`);
  const [usual, all, piped] = await Promise.all([inTerminal(''), inTerminal('--all'), tsctl(cluster, command)]);
  assert.deepEqual(
    [usual, all, piped].map((text) => text.match(/ties_stick\.1/g)?.length),
    [1, 2, 2],
  );
  assert.doesNotMatch(usual, /.{81}/);
});
