import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../../deploy/lab/index.ts';
import { pushImage } from '../../../deploy/stacks/push-image.ts';
import { findProgram, skipUnless } from '../../../proto/testing/requirements.ts';
import { dockerSocket, startDocker } from '../../bench/docker-daemon.ts';
import { dockerDirectories, peerFile } from '../../bench/newest-peers.ts';
import { skip as skipDocker } from '../../compat/compose-parity/engines.ts';
import { dockerCompose } from '../../compat/compose-peer.ts';
import type { VolumeCopy } from '../../../proto/gen/tallship/v1/VolumeCopy.ts';
import { converged, deploy, eventually, fetchIn, fetchOn, inTask, listNodes, listTasks } from '../cluster.ts';
import { onHost, replicasOf, tolerateStalls, tryTsctl, tsctl, type Cluster } from '../cluster.ts';
import { postgresImage } from '../compose-project/images.ts';
import { asUser, userHome } from '../ssh-access.ts';
import { withoutDetours } from '../without-detours.ts';
import { putBehindNat } from './home-router.ts';
import { asReader, closeReaderHosts, followPage, openReaderHosts, shellBlock } from './reader.ts';

const skip = skipUnless(findProgram('sshd') && findProgram('sudo'), 'sshd or sudo is not installed') || skipDocker;
const skipReplication = skipUnless(['mkfs.btrfs', 'rsync'].every(findProgram), 'btrfs-progs or rsync is not installed');

const dockerHost = 'h3';
const image = `${lab.registryAddress}/library/postgres:15`;
/** The reader's own project. Its `web` only connects to the database, which gives the dashboard's page some traffic to show. */
const composeFile = `name: shop
services:
  web:
    image: ${image}
    init: true
    volumes: ['./uploads:/uploads']
    command: [sh, -c, 'while :; do pg_isready -q -h db -U postgres; sleep 2; done']
  db:
    image: ${image}
    environment: { POSTGRES_PASSWORD: secret, PGHOST: /tmp }
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: 2s, retries: 60 }
volumes:
  data:
`;

/** Answers HTTP requests with its own hostname. */
const box = {
  name: 'test/box:1',
  programs: [],
  overlay: join(import.meta.dirname, '../box'),
  command: ['httpd', '-f', '-h', '/www'],
};

describe('the pages that help to decide and to start', { skip }, () => {
  let cluster: Cluster;
  let formed: Promise<void> | undefined;

  const shell = (script: string): Promise<string> => asReader(cluster, script);

  const queryDocker = (sql: string): Promise<string> =>
    shell(`echo '${sql}' | ssh admin@old docker exec -i shop-db-1 psql -U postgres -At`);

  /** Runs the project under Debian's Docker, on a host that the reader knows as `old`. */
  async function runUnderDocker(): Promise<void> {
    await startDocker(cluster.lab, dockerHost, dockerDirectories());
    const install = `chmod 666 ${dockerSocket}
      ln -sf ${peerFile('usr/bin/docker')} ${dirname(userHome)}/bin/docker
      mkdir -p ${userHome}/.docker/cli-plugins
      ln -s ${dockerCompose} ${userHome}/.docker/cli-plugins/docker-compose`;
    await onHost(cluster, dockerHost, ['sh', '-ec', install]);
    await shell(String.raw`printf 'Host old\n  HostName vm3\n' >.ssh/config; mkdir -p shop`);
    await onHost(cluster, lab.routerName, ['tee', `${userHome}/shop/compose.yaml`], { input: composeFile });
    await shell('ssh admin@old docker compose -f - up --detach --wait <shop/compose.yaml');
    await queryDocker('CREATE TABLE orders AS SELECT generate_series(1, 1042) AS id');
  }

  /** Makes h1 a manager and h2 a worker, unless an earlier test has. */
  function formCluster(): Promise<void> {
    return (formed ??= (async () => {
      await shell('tsctl machine init admin@vm1');
      await tolerateStalls(cluster);
      await shell('tsctl machine add admin@vm2');
    })());
  }

  const waitForAddress = (host: string, address: string): Promise<void> =>
    eventually(`${host} is ready at ${address}`, async () => {
      const node = (await listNodes(cluster)).find(({ description }) => description.hostname === host);
      return node?.status.state === 'READY' && node.network.vtepAddress === address;
    });

  const createVolumeOnH1 = (name: string): Promise<string> =>
    tsctl(cluster, ['run', '--rm', '-v', `${name}:/data`, cluster.image, 'sh', '-c', 'echo kept >/data/record']);

  const boxService = (options: object): object => ({
    image: cluster.image,
    init: true,
    deploy: { ...options, update_config: { monitor: '200ms' } },
  });

  /** Waits for a standby copy of the volume that is newer than this call, and returns the hosts of all its standby copies. */
  async function freshStandbys(volume: string): Promise<string[]> {
    const sinceMs = Date.now();
    let hosts: string[] = [];
    await eventually(`${volume} has a new standby copy`, async () => {
      const copies: VolumeCopy[] = JSON.parse(await tsctl(cluster, ['volume', 'ls', '--cluster', '-o', 'json']));
      const standbys = copies.flatMap(({ source, protection }) => (source === volume && protection?.standbys) || []);
      hosts = standbys.map(({ hostname }) => hostname);
      return standbys.some(({ takenAtMs = 0 }) => takenAtMs > sinceMs);
    });
    return hosts;
  }

  before(async () => {
    cluster = await openReaderHosts('start', 3);
    await Promise.all([pushImage(cluster.lab, postgresImage()), pushImage(cluster.lab, box)]);
  });
  after(() => closeReaderHosts(cluster));

  it('Install', () => followPage(cluster, 'installation.md'));

  it('Plan a cluster', () => followPage(cluster, 'planning.md'));

  it('Move in from Docker', async () => {
    await Promise.all([runUnderDocker(), formCluster()]);
    await followPage(cluster, 'migrating.md', { directory: 'shop' });
    await eventually(
      'Docker serves the old data again',
      async () => (await queryDocker('SELECT count(*) FROM orders')) === '1042\n',
    );
  });

  it('Copy a volume by hand', async () => {
    const script = `tsctl volume rm --leftover --yes shop_data
      ${shellBlock('reference/import.md', 'ssh admin@old docker compose')}
      tsctl stack exec db psql -U postgres -Atc 'SELECT count(*) FROM orders'`;
    assert.match(await asReader(cluster, script, 'shop'), /^1042$/m);
  });

  it('Dashboard', async () => {
    await followPage(cluster, 'dashboard.md', {
      repeated: /^tsctl network/,
      beforeSection: {
        'What happened last night': async () => {
          await lab.cut(cluster.lab, 'h1', 'h2');
          await eventually('the outage is recorded', async () => / down /.test(await shell('tsctl network outages')));
          await lab.heal(cluster.lab);
        },
      },
    });
  });

  it('Leave Tallship', async () => {
    const recipe = { name: 'library/debian:latest', programs: ['/usr/bin/tar'], command: ['sh'] };
    const debian = await pushImage(cluster.lab, recipe);
    // Docker must have the image already, or it would look for Docker Hub.
    await shell(`ssh admin@old docker pull ${debian}; ssh admin@old docker tag ${debian} debian`);
    const script = `tsctl stack exec db psql -U postgres -c 'INSERT INTO orders VALUES (1043)'
      tsctl stack exec web sh -c 'echo new >/uploads/file'
      ${shellBlock('migrating.md', 'tsctl stack stop')}
      ssh admin@old docker compose -p shop down; ssh admin@old docker volume rm shop_data
      ${shellBlock('migrating.md', 'ssh admin@old docker run --rm -i')}
      ssh admin@old docker compose --project-directory shop -f - up --detach --wait <compose.yaml`;
    await asReader(cluster, script, 'shop');
    assert.equal(await queryDocker('SELECT count(*) FROM orders'), '1043\n');
    assert.equal(await shell('ssh admin@old docker exec shop-web-1 cat /uploads/file'), 'new\n');
  });

  it('A host behind NAT', { skip: skipReplication }, async (t) => {
    await formCluster();
    // h2 moves first, because WireGuard would keep a path to h3 that it had found while h2 was public.
    await using otherHome = await putBehindNat(cluster, 'h2');
    await waitForAddress('h2', otherHome.address);
    await using _home = await putBehindNat(cluster, 'h3');
    const asManager = await asUser(cluster, 'tsctl machine add --role manager admin@vm3');
    assert.notEqual(asManager.code, 0);
    assert.match(asManager.stdout + asManager.stderr, /reachability.*2377/);
    await shell(shellBlock('planning.md', 'tsctl machine add admin@vm3'));

    const on = (host: string): object => boxService({ placement: { constraints: [`node.hostname==${host}`] } });
    const store = { ...boxService({ placement: { constraints: ['node.hostname!=h2'] } }), volumes: ['data:/data'] };
    await createVolumeOnH1('nat_data');
    await deploy(cluster, 'nat', {
      services: { h1: on('h1'), h2: on('h2'), h3: { ...on('h3'), ports: ['8080:80'] }, store },
      volumes: { data: { labels: { 'tallship.copies': '2', 'tallship.copies.interval': '3s' } } },
    });
    const reaches = async (from: string, to: string): Promise<boolean> => {
      const [client = assert.fail()] = await converged(cluster, `nat_${from}`, 1);
      return (await fetchIn(cluster, client, `http://nat_${to}/`)).includes(' to ');
    };
    await eventually('a public host reaches the home', () => reaches('h1', 'h3'));
    await eventually('the home reaches a public host', () => reaches('h3', 'h1'));
    await eventually('a visitor reaches the home through a public host', async () =>
      (await fetchOn(cluster, lab.routerName, `http://${lab.mainAddress('h1')}:8080/`)).includes(' to '),
    );

    assert.deepEqual(await freshStandbys('nat_data'), ['h3']);
    await tsctl(cluster, ['volume', 'move', 'nat_data', 'h3']);
    const [moved = assert.fail()] = await converged(cluster, 'nat_store', 1);
    assert.deepEqual([moved.host, await inTask(cluster, moved, ['cat', '/data/record'])], ['h3', 'kept\n']);
    assert.deepEqual(await freshStandbys('nat_data'), ['h1']);

    await eventually('the other home reaches the public host', () => reaches('h2', 'h1'));
    await eventually('the public host reaches the other home', () => reaches('h1', 'h2'));
    const betweenHomes = (): Promise<boolean[]> => Promise.all([reaches('h2', 'h3'), reaches('h3', 'h2')]);
    await eventually('the homes reach each other by a detour', async () => !(await betweenHomes()).includes(false));
    await withoutDetours(t, cluster);
    await eventually('the homes have no direct path', async () => !(await betweenHomes()).includes(true));

    await shell('tsctl stack rm nat; tsctl machine rm --leave-data h3');
  });

  it('Two hosts and a small third manager', { skip: skipReplication }, async () => {
    await formCluster();
    await waitForAddress('h2', lab.mainAddress('h2'));
    // The page's hosts have the hostnames vm1 to vm3.
    const type = (start: string): Promise<string> =>
      shell(shellBlock('planning.md', start).replaceAll(/(?<!@)vm(?=\d)/g, 'h'));
    await type('tsctl machine add --role manager');
    await eventually('three managers vote', async () =>
      (await listNodes(cluster)).every(({ manager }) => manager?.voter === true),
    );
    await eventually('the drain is listed', async () =>
      /h3 is drained/.test((await tryTsctl(cluster, ['status'])).stdout),
    );
    await type('tsctl status ack');
    assert.doesNotMatch((await tryTsctl(cluster, ['status'])).stdout, /h3 is drained/);
    assert.match((await tryTsctl(cluster, ['status', '--all'])).stdout, /h3 is drained/);

    const labels = { 'tallship.copies': '2', 'tallship.copies.interval': '3s', 'tallship.failover': 'auto' };
    await createVolumeOnH1('pair_data');
    await deploy(cluster, 'pair', {
      services: { web: boxService({ replicas: 3 }), store: { ...boxService({}), volumes: ['data:/data'] } },
      volumes: { data: { labels } },
    });
    assert.deepEqual(await freshStandbys('pair_data'), ['h2']);
    assert.match((await tryTsctl(cluster, ['volume', 'move', 'pair_data', 'h3'])).stderr, /h3, which is drained/);

    await lab.powerOff(cluster.lab, 'h1');
    const survivor = { on: 'h2' };
    await eventually('h2 runs everything', async () => {
      const replicas = [
        ...(await replicasOf(cluster, 'pair_store', survivor)),
        ...(await replicasOf(cluster, 'pair_web', survivor)),
      ];
      return replicas.length === 4 && replicas.every(({ host }) => host === 'h2');
    });
    assert.equal(
      await tsctl(cluster, ['stack', 'exec', '-p', 'pair', 'store', 'cat', '/data/record'], survivor),
      'kept\n',
    );
    const small = (await listNodes(cluster, survivor)).at(-1) ?? assert.fail();
    assert.deepEqual(
      (await listTasks(cluster, survivor)).filter(({ nodeId }) => nodeId === small.id),
      [],
    );
    assert.doesNotMatch(await onHost(cluster, 'h3', ['find', '/var/lib/tallship', '-maxdepth', '5']), /pair_data/);
  });
});
