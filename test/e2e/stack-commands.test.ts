import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import {
  closeCluster,
  converged,
  eventually,
  fetchOn,
  inTask,
  onHost,
  openCluster,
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

  const [{ addresses = [] } = {}]: { addresses?: string[] }[] = JSON.parse(await here('stack status -o json')).slice(1);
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
