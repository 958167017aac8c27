import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { powerOff } from '../../deploy/lab/index.ts';
import {
  closeCluster,
  converged,
  eventually,
  inTask,
  listNodes,
  onHost,
  openCluster,
  tryTsctl,
  tsctl,
  type Cluster,
} from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

test('project data survives other checkouts, and moves only when it is named', async () => {
  const stack = `data${process.pid}`;
  const root = `/var/lib/${stack}`;
  const shell = (script: string): Promise<string> => onHost(cluster, 'h1', ['sh', '-ec', `cd ${root}; ${script}`]);
  const deploy = async (checkout: string, ...flags: string[]): Promise<string> => {
    const args = ['stack', 'deploy', '-c', `${root}/${checkout}/compose.yaml`, ...flags, stack];
    const { stdout, stderr } = await tryTsctl(cluster, args, { on: 'h1' });
    return stdout + stderr;
  };
  const run = async (script: string): Promise<string> => {
    const [replica] = await converged(cluster, `${stack}_app`, 1);
    assert.ok(replica);
    return (await inTask(cluster, replica, ['sh', '-c', `cd /data; ${script}`])).trim();
  };
  const app = {
    image: cluster.image,
    init: true,
    volumes: ['./data:/data'],
    deploy: { update_config: { monitor: '100ms' } },
  };
  await onHost(cluster, 'h1', ['mkdir', '-p', `${root}/one/data`]);
  await shell(
    `echo '${JSON.stringify({ services: { app } })}' >one/compose.yaml; touch one/data/README; cp -a one two`,
  );
  await deploy('one');
  await run("printf 'SQLite format 3\\000' >store");
  await shell('touch two/data/page two/data/store-wal');
  assert.match(await deploy('two'), /add: page\n +held back \(database\): store-wal/);
  assert.equal(await run('echo *'), 'README page store');

  await shell('rm two/data/page');
  assert.match(await deploy('two', '--dry-run'), /not deleted \(see --delete-files\): page/);
  assert.match(await deploy('two', '--delete-files', './data'), /delete: page/);
  assert.equal(await run('echo *'), 'README store');

  assert.match(await deploy('two', '--relocate', './data'), /is in use on h1/);
  await tsctl(cluster, ['service', 'scale', `${stack}_app=0`]);
  await shell('mv one three');
  assert.match(await deploy('three'), /no longer in .*--relocate \.\/data/);
  await eventually('the task has stopped', async () => !/in use/.test(await deploy('three', '--relocate', './data')));
  assert.equal(await run('touch new; echo *'), 'README new store');
  await tsctl(cluster, ['stack', 'rm', stack]);
  await deploy('two');
  assert.equal(await run('echo *'), 'README new store');
  await tsctl(cluster, ['stack', 'rm', stack]);
});

test('a built image and project files reach other hosts, and outlive the host that deployed them', async () => {
  const followers = (await listNodes(cluster)).filter(({ manager }) => manager?.leader === false);
  const [builder = '', other = ''] = followers.map(({ description }) => description.hostname);
  const on = { on: other };
  // Each host has its own /run.
  const directory = `/run/project-${process.pid}`;
  const stack = `files${process.pid}`;
  const write = (name: string, input: string): Promise<string> =>
    onHost(cluster, builder, ['sh', '-c', 'mkdir -p "${1%/*}" && cat >"$1"', 'sh', `${directory}/${name}`], { input });
  const deploy = async (): Promise<string> => {
    const { code, stdout, stderr } = await tryTsctl(
      cluster,
      ['stack', 'deploy', '-c', `${directory}/compose.yaml`, stack],
      { on: builder },
    );
    assert.equal(code, 0, stderr);
    return stdout + stderr;
  };
  const run = async (service: string, script: string): Promise<string> => {
    const [replica] = await converged(cluster, `${stack}_${service}`, 1, on);
    assert.ok(replica);
    return inTask(cluster, replica, ['sh', '-c', script]);
  };
  const edit = (text: string): Promise<unknown> =>
    Promise.all(['extra/version', 'app.conf', 'site/page', 'site/notes'].map((name) => write(name, text)));
  const common = {
    init: true,
    deploy: { update_config: { monitor: '100ms' }, placement: { constraints: ['node.hostname == h4'] } },
  };
  const build = { context: 'app', secrets: ['token'], additional_contexts: { extra: './extra' } };
  const services = {
    app: { ...common, build, user: '1000', volumes: ['./app.conf:/app.conf:ro'] },
    site: { ...common, image: cluster.image, volumes: ['./site:/site'] },
  };
  await write('compose.yaml', JSON.stringify({ services, secrets: { token: { file: 'token' } } }));
  await write('token', 'secret');
  await write(
    'app/Dockerfile',
    `FROM ${cluster.image}\nRUN --mount=type=secret,id=token grep -q secret /run/secrets/token\nCOPY --from=extra version /\n`,
  );
  await edit('1');
  await deploy();
  assert.equal(await run('app', 'cat /version /app.conf'), '11');
  await run('site', 'printf c >/site/notes');
  assert.doesNotMatch(await deploy(), /~ service|conflict/);

  await edit('2');
  assert.match(await deploy(), /conflict: site\/notes changed both here and on node h4/);
  assert.equal(await run('app', 'cat /version /app.conf'), '22');
  assert.equal(await run('site', 'cat /site/page /site/notes'), '2c');

  await powerOff(cluster.lab, builder);
  await tsctl(cluster, ['service', 'rollback', '--detach', `${stack}_app`], on);
  const move = ['--constraint-rm', 'node.hostname == h4', '--constraint-add', 'node.hostname == h5'];
  await tsctl(cluster, ['service', 'update', '--detach', ...move, `${stack}_app`], on);
  await eventually(
    'the task has moved',
    async () => (await converged(cluster, `${stack}_app`, 1, on))[0]?.host === 'h5',
  );
  assert.equal(await run('app', 'cat /version /app.conf'), '11');
});
