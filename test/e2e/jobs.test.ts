import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { closeCluster, deploy, eventually, listServices, openCluster, tsctl, type Cluster } from './cluster.ts';

let cluster: Cluster;
/** Every lab host sees this directory, so the jobs record their runs in it. */
let directory: string;

const runsOf = async (job: string): Promise<string[]> =>
  (await readFile(join(directory, job), 'utf8')).split('\n').filter(Boolean);

function deployJob(name: string, script: string, settings: object): Promise<string> {
  const job = {
    image: cluster.image,
    command: ['sh', '-c', script],
    environment: { NODE: '{{.Node.Hostname}}' },
    volumes: [`${directory}:/runs`],
    deploy: settings,
  };
  return deploy(cluster, name, { services: { job } });
}

before(async () => {
  cluster = await openCluster();
  directory = await mkdtemp(join(tmpdir(), 'tallship-jobs-'));
  for (const job of ['scheduled', 'global', 'yearly']) await writeFile(join(directory, job), '');
  // Deployed first, so that the wait for the next minute overlaps the other tests.
  const labels = { 'tallship.schedule': '* * * * *' };
  await deployJob('scheduled', 'busybox date +%s >>/runs/scheduled', { mode: 'replicated-job', labels });
});
after(async () => {
  await tsctl(cluster, ['stack', 'rm', 'scheduled']);
  await closeCluster(cluster);
  await rm(directory, { recursive: true, force: true });
});

it('a global job runs once on every node, again when forced, and not on an unchanged deploy', async () => {
  const deployGlobal = () => deployJob('global', 'echo $$NODE >>/runs/global', { mode: 'global-job' });
  await deployGlobal();
  assert.deepEqual((await runsOf('global')).sort(), cluster.hosts);
  await deployGlobal();
  assert.deepEqual((await runsOf('global')).sort(), cluster.hosts);
  await tsctl(cluster, ['service', 'update', '--force', 'global_job']);
  assert.deepEqual((await runsOf('global')).sort(), [...cluster.hosts, ...cluster.hosts].sort());
});

it('a scheduled job runs at its times, and not when it is deployed', async () => {
  const labels = { 'tallship.schedule': `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *` };
  await deployJob('yearly', 'echo ran >>/runs/yearly', { mode: 'replicated-job', labels });
  const earlier = (await runsOf('scheduled')).length;
  await eventually('the job has run', async () => (await runsOf('scheduled')).length > earlier);
  const service = (await listServices(cluster)).find(({ spec }) => spec.name === 'scheduled_job');
  assert.ok(service);
  const minutes = (await runsOf('scheduled')).map((seconds) => Math.floor(Number(seconds) / 60));
  const deployedMinute = Math.floor(service.createdAtMs / 60_000);
  assert.ok(Math.min(...minutes) > deployedMinute, 'it ran before its time');
  assert.ok(minutes.length <= Math.max(...minutes) - deployedMinute, 'it ran more often than scheduled');
  assert.deepEqual(await runsOf('yearly'), []);
});
