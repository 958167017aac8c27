/**
 * Runs the shipped workflow from fresh clones, against a registry and an app that fail. In every run, exit code 0 must mean that visitors
 * get the commit that was deployed. The tests build on each other.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { eventually, onHost, openOwnCluster, tolerateStalls, tryTsctl, tsctl, type Cluster } from './cluster.ts';
import { createSecrets, runWorkflowJob, type Job } from './workflow.ts';

const runner = 'h2';
const stack = 'shop';
const repository = '/run/repository';
/** Every commit is pushed under this one tag. */
const imageName = 'site:latest';

/** Redirects plain HTTP to HTTPS, as Rails does by default. Answers HTTPS with the image's status, its commit and a setting. */
const app = String.raw`status=301
while read -r line && [ "$line" != "$(printf '\r')" ]; do
  echo "$line" | grep -qi '^x-forwarded-proto: https' && status=$STATUS
done
printf 'HTTP/1.1 %s X\r\nLocation: https://shop.example.test/\r\nConnection: close\r\n\r\n%s %s' $status $COMMIT "$DATABASE"
`;

/** The migration of an image with `HOLDS` runs until the test creates /tmp/go in its container. */
const migration = `echo start $COMMIT >>/data/log
until [ -z "$HOLDS" ] || [ -e /tmp/go ]; do sleep 0.2; done
echo end $COMMIT >>/data/log
`;

const shared = { image: `${lab.registryAddress}/${imageName}`, init: true, configs: ['app', 'migration'] };
const compose = {
  services: {
    migrate: { ...shared, command: 'sh /migration', volumes: ['data:/data'] },
    web: {
      ...shared,
      command: 'nc -ll -p 8000 -e sh /app',
      env_file: [{ path: '.env', required: false }],
      volumes: ['data:/data:ro'],
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
      labels: { 'tallship.domain': 'shop.example.test', 'tallship.domain.port': '8000' },
    },
  },
  configs: { app: { file: 'app' }, migration: { file: 'migration' } },
  volumes: { data: {} },
};

let cluster: Cluster;
let secrets: Record<string, string>;
let runs = 0;
/** The commit that visitors should get. */
let live = '';

function shell(host: string, script: string, input = ''): Promise<string> {
  return onHost(cluster, host, ['sh', '-ec', script], { input });
}

/** Makes a commit and pushes its image, as an earlier job of the pipeline would. */
async function release(...environment: string[]): Promise<string> {
  const git = `git -C ${repository} -c user.name=test -c user.email=test@example.org`;
  const commit = (
    await shell(runner, `${git} add .; ${git} commit -q --allow-empty -m release; ${git} rev-parse HEAD`)
  ).trim();
  const status = environment.some((one) => one.startsWith('STATUS=')) ? [] : ['STATUS=200'];
  await pushImage(cluster.lab, {
    name: imageName,
    programs: [],
    command: ['true'],
    environment: [`COMMIT=${commit}`, ...status, ...environment],
  });
  return commit;
}

async function clone(commit: string): Promise<string> {
  const directory = `/run/run-${(runs += 1)}`;
  await shell(
    runner,
    `git clone -q ${repository} ${directory}/checkout; git -C ${directory}/checkout checkout -q ${commit}`,
  );
  return directory;
}

async function runJob(job: Job, commit: string, own = secrets): Promise<lab.RunResult & { directory: string }> {
  const directory = await clone(commit);
  const [first] = await runWorkflowJob(cluster, job, { runner, directory, stack, secrets: own, commit });
  return { ...(first ?? assert.fail()), directory };
}

/** Asserts that a visitor gets `commit`, with the production settings, through the proxy of every host. */
async function assertLive(commit: string, context: string): Promise<void> {
  for (const host of cluster.hosts) {
    const route = `shop.example.test:443:${lab.mainAddress(host)}`;
    const curl = ['curl', '-sk', '-m', '20', '-w', ' %{http_code}', '--resolve', route, 'https://shop.example.test/'];
    assert.equal(await onHost(cluster, lab.routerName, curl), `${commit} production 200`, context);
  }
}

/** Runs the deploy job, and checks that its exit code tells which commit visitors get. */
async function deploy(commit: string, own = secrets): Promise<lab.RunResult & { report: Record<string, unknown> }> {
  const result = await runJob('deploy', commit, own);
  if (result.code === 0) {
    live = commit;
    await assertLive(commit, result.stderr);
  }
  const report = JSON.parse(await shell(runner, `cat ${result.directory}/deploy.json`));
  assert.equal(report.exitCode, result.code);
  return { ...result, report };
}

async function deploySuccessfully(commit: string, own = secrets): Promise<void> {
  const { code, stderr } = await deploy(commit, own);
  assert.equal(code, 0, stderr);
}

/** Stops the registry during `work`. With a status, a server answers every request in its place; without one, connections are refused. */
async function withRegistryDown(status: number | undefined, work: () => Promise<void>): Promise<void> {
  const answers = async (): Promise<string> =>
    (
      await lab.execResult(cluster.lab, runner, [
        'curl',
        '-so',
        '/dev/null',
        '-w',
        '%{http_code}',
        `http://${lab.registryAddress}/v2/`,
      ])
    ).stdout;
  await shell(lab.routerName, 'touch /run/lab/registry.off; kill $(cat /run/lab/registry.pid)');
  await eventually('the registry has stopped', async () => (await answers()) === '000');
  if (status !== undefined) {
    // The agent tries TLS first. Like a real HTTP server, this one answers a handshake at once instead of waiting for the end of its headers.
    const server = String.raw`case $(dd bs=1 count=1 2>/dev/null) in
        [A-Z]) while read -r line && [ "$line" != "$(printf '\r')" ]; do :; done ;;
      esac
      printf 'HTTP/1.1 ${status} X\r\nRetry-After: 1\r\nContent-Length: 0\r\nConnection: close\r\n\r\n'`;
    const listen = 'busybox nc -ll -p 5000 -e sh /run/server >/dev/null 2>&1 </dev/null';
    await shell(lab.routerName, `cat >/run/server; setsid ${listen} & echo $! >/run/server.pid`, server);
    await eventually(`the registry answers ${status}`, async () => (await answers()) === String(status));
  }
  try {
    await work();
  } finally {
    if (status !== undefined) await shell(lab.routerName, 'kill $(cat /run/server.pid)');
    await shell(lab.routerName, 'rm /run/lab/registry.off');
    await eventually('the registry is back', async () => (await answers()) === '200');
  }
}

const inTask = (service: string, ...command: string[]): Promise<string> =>
  tsctl(cluster, ['task', 'exec', `${stack}_${service}`, ...command]);

function migrationStarts(commit: string): Promise<void> {
  return eventually(`the migration of ${commit} runs`, async () =>
    (await inTask('migrate', 'cat', '/data/log')).endsWith(`start ${commit}\n`),
  );
}

before(async () => {
  cluster = await openOwnCluster('failing-pipeline', { hostCount: 2, managerCount: 1 });
  await tolerateStalls(cluster);
  await shell(
    'h1',
    `cd /run; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -subj /CN=shop.example.test \
      -addext 'subjectAltName=DNS:*.example.test' -keyout key.pem -out cert.pem
    tsctl ingress configure --acme-directory https://127.0.0.1:9/none
    tsctl ingress cert add cert.pem --key key.pem
    echo DATABASE=production >production.env; tsctl stack env import -p ${stack} --for .env production.env`,
  );
  secrets = await createSecrets(cluster, stack);
  await shell(runner, `git init -q ${repository}`);
  for (const [name, text] of Object.entries({ 'compose.yaml': JSON.stringify(compose), app, migration }))
    await shell(runner, `cat >${repository}/${name}`, text);
});
after(() => lab.down(cluster.lab));

test('a clone without .env deploys its commit with the stored settings', async () => {
  await deploySuccessfully(await release());
  const { code, stderr } = await runJob('preview', live);
  assert.equal(code, 0, stderr);
});

test('no job succeeds while the registry fails, and the next run ships the commit', async () => {
  const commit = await release();
  for (const status of [429, 503, 401, 404, undefined])
    await withRegistryDown(status, async () => {
      const { code, stderr, report } = await deploy(commit);
      assert.equal(code, 1, stderr);
      assert.match(stderr, /the old image stays in shop_migrate, shop_web; .* --no-resolve-image/);
      assert.match(JSON.stringify(report['unresolvedImages']), /"service":"shop_web".*"keptImage":"[^"]+@sha256:/);
      await assertLive(live, stderr);
    });
  await withRegistryDown(404, async () => {
    for (const job of ['diff', 'preview'] as const)
      assert.match((await runJob(job, commit)).stderr, /the old image stays/);
    // The volume ties the one-off command to the node that has the deployed image.
    const web = { image: shared.image, volumes: compose.services.web.volumes };
    await shell('h1', 'cat >/run/compose.yaml', JSON.stringify({ services: { web }, volumes: compose.volumes }));
    const run = ['stack', 'run', '-p', stack, '-c', '/run/compose.yaml', '-T'];
    const refused = await tryTsctl(cluster, [...run, 'web', 'printenv', 'COMMIT']);
    assert.deepEqual([refused.code, /use --pull missing/.test(refused.stderr)], [1, true], refused.stderr);
    assert.equal(await tsctl(cluster, [...run, '--pull', 'missing', 'web', 'sh', '-c', 'echo $COMMIT']), `${live}\n`);
  });
  await deploySuccessfully(commit);
});

test('a release that answers visitors with 500 behind its redirect is rolled back', async () => {
  const { code, stderr } = await deploy(await release('STATUS=500'));
  assert.equal(code, 6, stderr);
  await assertLive(live, stderr);
});

test("a second user's deploy lets the pipeline's migration finish, and each exit code is true", async () => {
  const rights = `--role deployer --stack ${stack} --domain shop.example.test`.split(' ');
  const credential = await tsctl(cluster, ['credential', 'create', ...rights, 'colleague']);
  const first = await release('HOLDS=1');
  const pipeline = deploy(first);
  await Promise.race([migrationStarts(first), pipeline.then(({ stderr }) => assert.fail(stderr))]);
  // The second migration holds too, so that the second release cannot replace the first before the first run's result is checked.
  const second = await release('HOLDS=1');
  const colleague = deploySuccessfully(second, { ...secrets, TALLSHIP_DEPLOYER: credential.trim() });
  const finishMigrations = async (): Promise<void> => {
    await eventually('the second deploy was submitted', async () =>
      /deploy/i.test(await tsctl(cluster, ['audit', '--filter', 'actor=credential:colleague'])),
    );
    await migrationStarts(first);
    // The container may end before the command's result arrives.
    await inTask('migrate', 'touch', '/tmp/go').catch(() => undefined);
    await pipeline;
    await migrationStarts(second);
    await inTask('migrate', 'touch', '/tmp/go').catch(() => undefined);
  };
  await Promise.all([finishMigrations(), colleague]);
  const log = (await inTask('web', 'cat', '/data/log')).trim().split('\n');
  assert.deepEqual(log.slice(-4), [`start ${first}`, `end ${first}`, `start ${second}`, `end ${second}`]);
});
