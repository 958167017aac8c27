import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { followRemedy } from '../remedies/follow-remedy.ts';
import { allReady, eventually, listNodes, onHost, openOwnCluster, tolerateStalls, tryTsctl, tsctl } from './cluster.ts';
import type { Cluster } from './cluster.ts';
import { onCallAt } from './on-call.ts';

const directory = '/var/lib/tallship/manager';
/** The manual promises that the status lists a manager this soon after its death. */
const listedMsMax = 30_000;
let cluster: Cluster;
let follower: string;

async function problems(): Promise<OpenProblem[]> {
  return JSON.parse((await tryTsctl(cluster, ['status', '-o', 'json'])).stdout);
}

async function isListed(kind: string): Promise<boolean> {
  return (await problems()).some((problem) => problem.kind === kind);
}

function diagnosisOf(host: string): RegExp {
  const cause = `the manager does not run: .*read-only file system.*${directory}`;
  return new RegExp(`^${host} +node +error +${cause}.*starts it again once the cause is gone`, 'im');
}

before(async () => {
  cluster = await openOwnCluster('dead-manager', { hostCount: 4, managerCount: 3 });
  await tolerateStalls(cluster);
  await allReady(cluster);
  const followers = (await listNodes(cluster)).filter(({ manager }) => manager?.leader === false);
  follower = followers.map(({ description }) => description.hostname).find((name) => name !== 'h1') ?? assert.fail();
});
after(() => lab.down(cluster.lab));

it('a manager that cannot start is a problem until it runs again', async () => {
  const script = `mount --bind ${directory} ${directory}; mount -o remount,bind,ro ${directory}
    kill -KILL $(cat /run/tallship/manager.json.pid)`;
  await onHost(cluster, follower, ['sh', '-ec', script]);
  await eventually('a problem is listed', async () => (await problems()).length > 0, listedMsMax);
  await eventually('it has the cause', async () => /read-only/i.test((await problems())[0]?.cause ?? ''));
  const listed = await problems();
  assert.deepEqual(
    listed.map(({ kind, object }) => `${kind} ${object}`),
    [`manager-unreachable ${follower}`],
  );
  assert.equal((await tryTsctl(cluster, ['status'])).code, 1);
  await followRemedy(onCallAt(cluster), 'manager-unreachable', 'doctor', { code: 1, shows: diagnosisOf(follower) });
  await onHost(cluster, follower, ['mount', '-o', 'remount,bind,rw', directory]);
  await eventually('the problem has ended', async () => (await tryTsctl(cluster, ['status'])).code === 0);
});

it('a new manager that cannot start is a problem until it is demoted', async () => {
  await onHost(cluster, 'h4', ['sh', '-ec', `mkdir -p ${directory}; mount -t tmpfs -o ro read-only ${directory}`]);
  await tsctl(cluster, ['node', 'promote', 'h4']);
  await eventually('it is listed', () => isListed('manager-not-voting'), listedMsMax);
  await followRemedy(onCallAt(cluster), 'manager-not-voting', 'doctor', { code: 1, shows: diagnosisOf('h4') });
  await tsctl(cluster, ['node', 'demote', 'h4']);
  await eventually('the problem has ended', async () => (await tryTsctl(cluster, ['status'])).code === 0);
});

it('a frozen manager is listed, and then replaced', async () => {
  const readPid = (): Promise<string> => onHost(cluster, follower, ['cat', '/run/tallship/manager.json.pid']);
  const pid = await readPid();
  await onHost(cluster, follower, ['sh', '-ec', `kill -STOP ${pid}`]);
  await eventually('it is listed', () => isListed('manager-unreachable'), listedMsMax);
  await eventually('it is replaced', async () => (await readPid()) !== pid, 180_000);
  await eventually('the problem has ended', async () => (await tryTsctl(cluster, ['status'])).code === 0);
});

it('the manager of a host that has lost power has no entry beside that of its node', async () => {
  await lab.powerOff(cluster.lab, follower);
  let kinds = new Set<string>();
  await eventually('the node is down', async () => {
    kinds = new Set((await problems()).map(({ kind }) => kind));
    return kinds.has('node-down');
  });
  assert.ok(!kinds.has('manager-unreachable'));
});
