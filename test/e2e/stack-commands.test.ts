import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import {
  closeCluster,
  converged,
  deploy,
  eventually,
  fetchOn,
  inTask,
  onHost,
  openCluster,
  replicasOf,
  tsctl,
  type Cluster,
} from './cluster.ts';

const directory = '/run/diner';
let cluster: Cluster;

before(async () => void (cluster = await openCluster()));
after(async () => {
  await onHost(cluster, 'h1', ['rm', '-rf', directory]);
  await closeCluster(cluster);
});

function here(line: string): Promise<string> {
  return onHost(cluster, 'h1', ['sh', '-c', `cd ${directory}/src && tsctl ${line} 2>&1`]);
}

async function writeProject(keptVolume: object): Promise<void> {
  const script = (name: string): string[] => [
    'sh',
    '-c',
    `echo ${name} is up; trap exit TERM; busybox httpd -f -h /www & wait $$!`,
  ];
  const on = (host: string): object => ({
    image: cluster.image,
    deploy: { placement: { constraints: [`node.hostname==${host}`] }, update_config: { monitor: '1s' } },
  });
  const services = {
    db: { ...on('h2'), command: script('db'), volumes: ['data:/data', '/anonymous', 'kept:/kept', 'lent:/lent'] },
    web: { ...on('h1'), command: script('web'), ports: ['8471:80'], depends_on: ['db'] },
  };
  const file = JSON.stringify({ services, volumes: { data: {}, lent: {}, kept: keptVolume } });
  await onHost(cluster, 'h1', [
    'sh',
    '-c',
    `mkdir -p ${directory}/src; printf %s "$0" >${directory}/compose.yaml`,
    file,
  ]);
}

async function inDb(script: string): Promise<string> {
  const [replica] = await converged(cluster, 'diner_db', 1);
  assert.ok(replica);
  return inTask(cluster, replica, ['sh', '-c', script]);
}

it('a project keeps its data through stop, start and restart, until rm --volumes', async () => {
  await writeProject({});
  await here('stack deploy');
  await inDb('for d in data anonymous kept lent; do echo $d >/$d/file; done');
  for (const verb of ['stop', 'start', 'restart db']) await here(`stack ${verb}`);
  assert.equal(await inDb('cat /data/file /anonymous/file'), 'data\nanonymous\n');

  const status = await tsctl(cluster, ['stack', 'status', '-o', 'json', 'diner']);
  const [{ addresses = [] } = {}]: { addresses?: string[] }[] = JSON.parse(status).slice(1);
  assert.match(await fetchOn(cluster, 'h3', `http://${addresses[0]}/`), / to /);
  await eventually('all lines have arrived', async () => (await here('stack logs')).split('is up').length === 6);
  const lines = (await here('stack logs')).split('\n').filter((line) => line.endsWith('is up'));
  const [db, web] = ['db-1  | db is up', 'web-1 | web is up'];
  assert.deepEqual(lines, [db, web, db, web, db]);

  await here('stack rm');
  await writeProject({ external: true, name: 'diner_kept' });
  const borrower = ['--name', 'borrower', '--replicas', '0', '--mount', 'source=diner_lent,target=/lent'];
  await tsctl(cluster, ['service', 'create', '-d', ...borrower, cluster.image]);
  const removal = await here('stack rm --volumes');
  assert.match(
    removal,
    /diner_kept on h2: it is external\n.*diner_lent on h2: service borrower uses it\n[^]*removed volume diner_data on h2/,
  );
  await tsctl(cluster, ['service', 'rm', 'borrower']);

  await here('stack deploy --service db');
  assert.equal(await inDb('cat /kept/file /lent/file; ls /data'), 'kept\nlent\n');
  await here('stack rm --volumes');
  assert.equal(await here('--node h2 volume ls -q --filter name=diner'), 'diner_kept\n');
  await here('--node h2 volume rm diner_kept');
});

it('replicas find each other by hostname, and keep it and their files through restarts, prunes and crashes', async () => {
  const member = {
    image: cluster.image,
    init: true,
    restart: 'always',
    command: [
      'sh',
      '-c',
      'echo >>/starts; busybox httpd -h /www; until rm /crash 2>/dev/null; do sleep 0.2; done; exit 1',
    ],
    deploy: { restart_policy: { delay: '1s' }, update_config: { monitor: '1s' } },
  };
  // Like etcd's members, these are healthy only once they have reached each other.
  const quorum = { test: 'wget -qO- db-1 && wget -qO- db-2.example.test', interval: '1s' };
  const numbered = { hostname: 'db-{{.Task.Slot}}', domainname: 'example.test', healthcheck: quorum };
  const services = { broker: member, db: { ...member, ...numbered, deploy: { ...member.deploy, replicas: 2 } } };
  await deploy(cluster, 'named', { services });
  const inFirst = async (service: string, script: string): Promise<string> => {
    const [replica] = await replicasOf(cluster, `named_${service}`);
    assert.ok(replica);
    return inTask(cluster, replica, ['sh', '-c', script]);
  };
  const state = (): Promise<string> => inFirst('broker', 'echo $(hostname) $(wc -l </starts)');
  const [hostname] = (await state()).split(' ');
  assert.match(await inFirst('db', `wget -qO- ${hostname}`), new RegExp(`^${hostname} to `));

  const { host } = (await replicasOf(cluster, 'named_broker'))[0] ?? assert.fail('no broker');
  for (const verb of ['restart', 'stop']) await tsctl(cluster, ['stack', verb, 'named', 'broker']);
  await tsctl(cluster, ['container', 'prune', '--force', '--filter', 'label=com.docker.compose.project=named'], {
    on: host,
  });
  await tsctl(cluster, ['stack', 'start', 'named', 'broker']);
  assert.equal(await state(), `${hostname} 3\n`);
  await inFirst('broker', 'touch /crash').catch(() => undefined);
  await eventually('it has started again', async () => (await state()) === `${hostname} 4\n`);
  await tsctl(cluster, ['service', 'update', '--force', 'named_broker']);
  assert.equal(await state(), `${hostname} 1\n`);
  await tsctl(cluster, ['stack', 'rm', 'named']);
});
