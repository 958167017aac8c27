import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { execResult, type RunResult } from '../../deploy/lab/index.ts';
import {
  closeCluster,
  converged,
  deploy,
  inTask,
  listServices,
  onHost,
  openCluster,
  waitLimitMs,
  tryTsctl,
  tsctl,
  withFile,
  type Cluster,
} from './cluster.ts';
import { createSecrets, runWorkflowJob, workflow, type Job } from './workflow.ts';

/** A worker, which can change the cluster only with a credential. No other host sees its /run. */
const runner = 'h5';
const directory = `/run/pipeline-${process.pid}`;
const stack = `${workflow.env.STACK}${process.pid}`;
let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

/** Puts the version into a built image, a project file and a secret. */
async function checkOut(version: string, moreServices: object = {}): Promise<void> {
  const app = {
    build: '.',
    init: true,
    secrets: ['key'],
    environment: { GREETING: '${GREETING:?}' },
    volumes: ['${PWD}/version:/mounted:ro', 'data:/data'],
    deploy: { update_config: { monitor: '100ms' }, placement: { constraints: ['node.hostname == h4'] } },
  };
  const compose = { services: { app, ...moreServices }, secrets: { key: { file: 'version' } }, volumes: { data: {} } };
  const files = {
    version,
    Dockerfile: `FROM ${cluster.image}\nCOPY version /built\n`,
    'compose.yaml': JSON.stringify(compose),
  };
  for (const [name, input] of Object.entries(files))
    await onHost(
      cluster,
      runner,
      ['sh', '-c', `mkdir -p ${directory}/checkout && cat >${directory}/checkout/${name}`],
      { input },
    );
}

async function inApp(script: string, name = stack): Promise<string> {
  const [replica] = await converged(cluster, `${name}_app`, 1);
  assert.ok(replica);
  return inTask(cluster, replica, ['sh', '-c', script]);
}

test('the GitHub Actions example shows a diff, deploys, previews, and rolls the stack back after a bad commit', async () => {
  const secrets = await createSecrets(cluster, stack);
  const runJob = (job: Job): Promise<RunResult[]> =>
    runWorkflowJob(cluster, job, { runner, directory, stack, secrets });
  await tsctl(cluster, ['stack', 'env', 'set', '-p', stack, 'GREETING=hello']);
  await checkOut('1');
  for (const { code, stderr } of await runJob('deploy')) assert.equal(code, 0, stderr);
  await inApp('printf rows >/data/table');

  await checkOut('2');
  const [preview] = await runJob('preview');
  assert.equal(preview?.code, 0, preview?.stderr);
  const script = 'printf more >>/data/table; cat /built /mounted /run/secrets/key /data/table; printf $GREETING';
  assert.equal(await inApp(script, `${stack}-pr-42`), '222rowsmorehello');
  const env = ['env', `TALLSHIP_CREDENTIAL=${secrets['TALLSHIP_PREVIEW']}`];
  const scaled = await execResult(cluster.lab, runner, [...env, 'tsctl', 'service', 'scale', `${stack}_app=0`]);
  assert.equal(scaled.code, 3, scaled.stderr);
  await tsctl(cluster, ['stack', 'rm', `${stack}-pr-42`]);

  await checkOut('2', {
    check: {
      image: cluster.image,
      command: 'sh -c "exit 1"',
      healthcheck: { test: 'exit 1' },
      restart: 'no',
      depends_on: ['app'],
    },
  });
  const [diff] = await runJob('diff');
  assert.deepEqual([diff?.code, diff?.stderr], [0, '']);
  assert.match(diff?.stdout ?? '', /~ service \w+_app: update[^]*files at \/mounted[^]*\+ service \w+_check: create/);

  const [failed] = await runJob('deploy');
  assert.equal(failed?.code, 6, failed?.stderr);
  assert.equal(await inApp('cat /built /mounted /run/secrets/key /data/table'), '111rows');
  assert.deepEqual(
    (await listServices(cluster)).map(({ spec }) => spec.name),
    [`${stack}_app`],
  );
  const summary = await onHost(cluster, runner, ['cat', `${directory}/summary`]);
  assert.match(
    summary,
    /2 .*:TALLSHIP_DEPLOYER +deploy +failed +0123456789ab by bot[^]*rollback to 1 +healthy[^]*"outcome": "rolled-back"/,
  );
});

test('a deploy rolls back after its client was killed, and `stack wait` on another host reports it', async () => {
  const name = `killed${process.pid}`;
  const web = { image: cluster.image, init: true, deploy: { update_config: { monitor: '100ms' } } };
  await deploy(cluster, name, { services: { web } });
  const check = { image: cluster.image, command: 'sh -c "echo no schema; sleep 3; exit 1"', restart: 'no' };
  const gated = {
    ...web,
    command: 'sleep 4000',
    depends_on: { check: { condition: 'service_completed_successfully' } },
  };
  const script = `tsctl stack deploy --rollback-on-failure -c "$1" ${name} >/dev/null 2>&1 &
    until tsctl service inspect ${name}_check >/dev/null 2>&1; do kill -0 $!; done; kill -9 $!`;
  await withFile('compose.yaml', JSON.stringify({ services: { check, web: gated } }), (path) =>
    onHost(cluster, 'h1', ['sh', '-ec', script, 'sh', path], { timeoutMs: waitLimitMs }),
  );
  const { code, stderr } = await tryTsctl(cluster, ['stack', 'wait', name], { on: 'h2' });
  assert.equal(code, 6, stderr);
  assert.match(stderr, /last log lines of \w+_check:\n {2}no schema\n/);
  assert.equal(await tsctl(cluster, ['stack', 'services', '--format', '{{.Name}}', name]), `${name}_web\n`);
});
