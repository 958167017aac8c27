/** A deploy changes only what the user has changed. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { execResult, registryAddress } from '../../deploy/lab/index.ts';
import { closeCluster, onHost, openCluster, tsctl, waitLimitMs, type Cluster } from './cluster.ts';

/** Each host has its own /run. */
const root = `/run/redeploy-${process.pid}`;
const common = {
  init: true,
  deploy: { update_config: { monitor: '100ms' }, placement: { constraints: ['node.hostname == h1'] } },
};

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

async function write(host: string, directory: string, files: Record<string, string>, umask = '022'): Promise<void> {
  for (const [name, input] of Object.entries(files)) {
    const path = `${root}/${directory}/${name}`;
    await onHost(cluster, host, ['sh', '-ec', `umask ${umask}; mkdir -p $(dirname ${path}); cat >${path}`], { input });
  }
}

/** Returns both outputs. */
async function run(host: string, directory: string, script: string, expectedCode = 0): Promise<string> {
  const command = ['env', '-C', `${root}/${directory}`, 'sh', '-ec', script];
  const { code, stdout, stderr } = await execResult(cluster.lab, host, command, { timeoutMs: waitLimitMs });
  assert.equal(code, expectedCode, stdout + stderr);
  return stdout + stderr;
}

test('identical files are unchanged for another owner, umask, path, node and order of keys', async () => {
  const stack = `team${process.pid}`;
  const checkOut = async (
    host: string,
    uid: number,
    umask: string,
    keys: string[],
    password = 'one',
  ): Promise<void> => {
    const app = {
      ...common,
      build: { context: 'app', additional_contexts: { extra: 'conf' } },
      user: '1000',
      environment: Object.fromEntries(keys.map((key) => [key, `password-${password}`])),
      networks: Object.fromEntries(keys.map((key) => [key, {}])),
      volumes: ['./db.conf:/etc/db.conf:ro', './conf:/conf:ro'],
    };
    const pushed = { ...common, build: { context: 'app', target: 'base' }, image: `${registryAddress}/${stack}:1` };
    const files = {
      'compose.yaml': JSON.stringify({
        name: stack,
        services: { app, pushed },
        networks: { a: {}, b: {} },
      }),
      'app/Dockerfile': `FROM ${cluster.image} AS base\nCOPY run /run.sh\nRUN cat /proc/sys/kernel/random/uuid >/id\nFROM base\nCOPY --from=extra . /extra`,
      'app/run': 'true',
      'conf/site': 'site',
      'db.conf': 'cache = 1',
    };
    await write(host, String(uid), files, umask);
    await run(host, String(uid), `chown -R ${uid}:${uid} .`);
  };
  const deploy = 'tsctl stack deploy -o json';
  await checkOut('h1', 1000, '022', ['a', 'b']);
  await run('h1', '1000', deploy);
  for (const host of ['h1', 'h2']) {
    await checkOut(host, 501, '002', ['b', 'a']);
    assert.match(await run(host, '501', deploy), /"outcome": "unchanged"/);
  }
  const credential = (await tsctl(cluster, ['credential', 'create', stack, '--role', 'read-only'])).trim();
  const diff = `TALLSHIP_CREDENTIAL=${credential} tsctl stack diff --no-build --exit-code`;
  await run('h2', '501', diff);

  await checkOut('h2', 501, '002', ['b', 'a'], 'two');
  const hidden = await run('h2', '501', `${diff} -o json`, 8);
  assert.match(hidden, /environment\.a: changed/);
  assert.match(await run('h2', '501', `${diff} --show-values`, 1), /--show-values needs an admin credential/);
  const changed = await run('h2', '501', `chmod +x app/run db.conf; ${deploy}; tsctl stack wait -o json`);
  assert.match(changed, /built image: [^]*files at \/etc\/db.conf: /);
  assert.doesNotMatch(hidden + changed, /password-/);
  assert.match(
    await run('h2', '501', 'tsctl stack rollback --show-values'),
    /environment\.a: changed[^]*environment\.a: password-two -> password-one/,
  );
});

test('`compose up` keeps the image of a service with data until `pull`, also through `down`', async () => {
  const image = `${registryAddress}/db${process.pid}:latest`;
  const release = async (major: number): Promise<void> => {
    await write('h2', 'image', { Dockerfile: `FROM ${cluster.image}\nENV MAJOR=${major}` });
    await run('h2', 'image', `tsctl build -t ${image} --push .`);
  };
  const services = { web: { ...common, image }, db: { ...common, image, volumes: ['data:/store'] } };
  const file = { name: `keep${process.pid}`, services, volumes: { data: {} } };
  await write('h1', 'db', { 'compose.yaml': JSON.stringify(file) });
  const compose = (line: string): Promise<string> => run('h1', 'db', `tsctl compose ${line}`);
  const majorOf = async (service: string): Promise<string> =>
    (await compose(`-p ${file.name} exec -T ${service} sh -c 'echo $MAJOR'`)).trim();
  await release(10);
  await compose('up -d');
  await compose('exec -T db touch /store/table');
  await release(11);
  assert.match(await compose('up -d'), /warning: a newer image of \S+ exists; \w+_db has data/);
  assert.deepEqual([await majorOf('db'), await majorOf('web')], ['10', '11']);
  for (const line of ['stack diff', 'compose up --dry-run --pull always'])
    assert.deepEqual((await run('h1', 'db', `tsctl ${line}`)).match(/\w+: upgrade/g), [`${file.name}_db: upgrade`]);
  await compose('down');
  await compose('up -d db');
  assert.equal(await majorOf('db'), '10');
  await compose('pull');
  await compose('up -d db');
  assert.equal(await majorOf('db'), '11');
  await compose('down -v');
});
