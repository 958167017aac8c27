import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { followRemedy, listEntries } from '../../remedies/follow-remedy.ts';
import { on, site } from './compose.ts';
import { Installation } from './installation.ts';

async function start(t: TestContext, services: object): Promise<Installation> {
  const cluster = await Installation.start(t);
  await cluster.deploy({ services });
  return cluster;
}

const web = { web: { image: 'web' } };
const report = (image: string): object => ({
  report: { image, deploy: { mode: 'replicated-job' }, labels: { 'tallship.schedule': '* * * * *' } },
});

test('a program that crashes at its start', async (t) => {
  const cluster = await start(t, web);
  cluster.programs.set('web', { step: (run) => run.exit(1, 'cannot open the cache') });
  await followRemedy(cluster, 'crash-loop', 'service logs', { shows: /cannot open the cache/ });
});

test('a program that outgrows its memory limit', async (t) => {
  const cluster = await start(t, { web: { image: 'web', mem_limit: '100m' } });
  cluster.programs.set('web', { memoryBytes: 150 * 2 ** 20 });
  await followRemedy(cluster, 'crash-loop', 'service update', { ends: true });
});

test('a program that crashes after a minute', async (t) => {
  const cluster = await start(t, web);
  cluster.programs.set('web', { step: (run) => run.ageMs > 65_000 && run.exit(1, 'too many open files') });
  await followRemedy(cluster, 'restarting', 'service logs', { shows: /too many open files/ });
});

test('a constraint that no node meets', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.deploy({ services: { web: { image: 'web', deploy: on('node9') } } }, { flags: '--detach' });
  await followRemedy(cluster, 'tasks-failing', 'service ps', { shows: /node9/ });
});

test('a container that is paused or stopped by hand', async (t) => {
  const cluster = await start(t, {
    web: { image: 'web', labels: { 'tallship.on-stop': 'hold' }, deploy: on('node2') },
  });
  const id = cluster.host(2).containers.list()[0]?.id;
  await cluster.tsctl(`--node node2 pause ${id}`);
  await followRemedy(cluster, 'tasks-failing', 'unpause', { ends: true });
  await cluster.tsctl(`--node node2 stop ${id}`);
  await followRemedy(cluster, 'tasks-failing', 'start', { ends: true });
});

test('a service that is left stopped, or scaled to 0', async (t) => {
  const cluster = await start(t, { ...web, worker: { image: 'worker' } });
  await cluster.tsctl('stack stop -p shop worker');
  await followRemedy(cluster, 'service-stopped', 'stack start', { ends: true });
  await cluster.tsctl('service scale shop_worker=0');
  await followRemedy(cluster, 'service-stopped', 'service scale', { ends: true });
});

test('a run of a scheduled job that hangs', async (t) => {
  const cluster = await start(t, report('report'));
  const runs = new Set<string>();
  cluster.programs.set('report', {
    step: (run) => [...runs.add(run.task.id)].indexOf(run.task.id) !== 1 && run.exit(0),
  });
  await followRemedy(cluster, 'job-late', 'service run', { ends: true });
});

test('a run that hangs after one that failed', async (t) => {
  const cluster = await start(t, report('report'));
  const listed = async (): Promise<string[]> => (await listEntries(cluster)).map(({ title }) => title);
  cluster.programs.set('report', { step: (run) => run.exit(1) });
  await cluster.eventually(async () => assert.deepEqual(await listed(), ['job shop_report has failed']));
  cluster.programs.delete('report');
  await cluster.eventually(async () => assert.deepEqual(await listed(), ['job shop_report hangs']));
});

test('a program that is killed again and again', async (t) => {
  const cluster = await start(t, web);
  cluster.programs.set('web', { step: (run) => run.exit(137) });
  await cluster.eventually(async () => assert.match((await listEntries(cluster))[0]?.cause ?? '', /137.*SIGKILL/));
});

test('a site whose program answers with errors', async (t) => {
  const cluster = await start(t, { web: site('web') });
  cluster.visited.add('shop.test');
  cluster.programs.set('web', {
    respond: (run) => (run.log('the template is missing'), { status: 500, durationMs: 5 }),
  });
  await followRemedy(cluster, 'domain-failing', 'service logs', { shows: /the template is missing/ });
});

test('a site that fails a share of its requests', async (t) => {
  const cluster = await start(t, { web: site('web') });
  cluster.visited.add('shop.test');
  await cluster.wait(60_000);
  let count = 0;
  cluster.programs.set('web', {
    respond: (run) =>
      (count += 1) % 4 > 0 ? { status: 200, durationMs: 5 } : (run.log('deadlock'), { status: 500, durationMs: 5 }),
  });
  await followRemedy(cluster, 'requests-failing', 'service logs', { shows: /deadlock/ });
});

test('a site that becomes slow', async (t) => {
  const cluster = await start(t, { web: site('web') });
  cluster.visited.add('shop.test');
  await cluster.wait(90_000);
  cluster.programs.set('web', { respond: () => ({ status: 200, durationMs: 3000 }) });
  await followRemedy(cluster, 'requests-slow', 'service stats', { shows: /shop_web.* \/ \d{4}ms/ });
});

test('a domain that stays with a renamed service, because its deploy has failed', async (t) => {
  const cluster = await start(t, { old: site('web') });
  cluster.programs.set('broken', { step: (run) => run.exit(1) });
  await cluster.deploy({ services: { web: site('web'), worker: { image: 'broken' } } }, { flags: '--prune', code: 1 });
  await followRemedy(cluster, 'domain-failing', 'ingress inspect', { shows: /shop_old/ });
});

test('a label that the ingress constraint needs, and that is taken from its node', async (t) => {
  const cluster = await start(t, { web: site('web') });
  await cluster.tsctl('node update --label-add edge=true node2');
  await cluster.tsctl('ingress configure --constraint node.labels.edge==true');
  await cluster.tsctl('node update --label-rm edge node2');
  await followRemedy(cluster, 'proxy-failed', 'ingress configure', { shows: /node.labels.edge/ });
});

test('a label that a service needs, and that is taken from its only node', async (t) => {
  const cluster = await Installation.start(t);
  await cluster.tsctl('node update --label-add disk=ssd node2');
  const deploy = { placement: { constraints: ['node.labels.disk==ssd'] } };
  await cluster.deploy({ services: { web: { image: 'web', deploy } } });
  await cluster.tsctl('node update --label-rm disk node2');
  await followRemedy(cluster, 'tasks-failing', 'service ps', { shows: /not match node.labels.disk==ssd/ });
  const { stdout } = await cluster.type('tsctl status');
  assert.match(stdout, /shop_web runs on a node that does not match node.labels.disk==ssd/);
  assert.equal(cluster.host(2).running().length, 1);
});

test('scaling to 0 returns once the containers have exited, even during a paused update', async (t) => {
  const cluster = await start(t, web);
  const running = (): number => cluster.host(1).running().length + cluster.host(2).running().length;
  await cluster.tsctl('service scale shop_web=0');
  assert.equal(running(), 0);
  await cluster.tsctl('service scale shop_web=2');
  cluster.programs.set('broken', { step: (run) => run.exit(1) });
  await cluster.tsctl('service update --no-resolve-image --image broken shop_web', { code: 1 });
  await cluster.tsctl('service scale shop_web=0');
  assert.equal(running(), 0);
});

test('scaling to 0 only warns of a task on a node that is down', async (t) => {
  const cluster = await start(t, { web: { image: 'web', deploy: on('node2') } });
  cluster.host(2).powerOff();
  const { code, stderr } = await cluster.type('tsctl service scale shop_web=0');
  assert.equal(code, 0, stderr);
  assert.match(stderr, /a task is on node node2, which is down; it may run until the node returns/);
});

test('scaling a running job to 0 returns once it has stopped, and scaling it up waits for its completion', async (t) => {
  const cluster = await start(t, web);
  const runs = (): boolean =>
    [1, 2].some((number) =>
      cluster
        .host(number)
        .running()
        .some(({ serviceName }) => serviceName === 'job'),
    );
  await cluster.tsctl('service create --detach --no-resolve-image --name job --mode replicated-job job');
  await cluster.eventually(async () => assert.ok(runs()));
  await cluster.tsctl('service scale job=0');
  assert.ok(!runs());
  cluster.programs.set('job', { step: (run) => run.ageMs > 20_000 && run.exit(0) });
  assert.match((await cluster.type('tsctl service scale job=1')).stderr, /1\/1 completed/);
});
