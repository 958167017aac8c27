import assert from 'node:assert/strict';
import { after, before, it, type TestContext } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { followAlert, followRemedy } from '../remedies/follow-remedy.ts';
import {
  allReady,
  deploy,
  eventually,
  listNodes,
  onHost,
  openOwnCluster,
  tolerateStalls,
  tryTsctl,
  tsctl,
} from './cluster.ts';
import type { Cluster } from './cluster.ts';
import { onCallAt } from './on-call.ts';
import { asUser, endSshMasters, setUpSsh } from './ssh-access.ts';

/* The managers are h1, h2 and h3, and h4 is a worker. The tests build on each other, and report how long each answer took. */
let cluster: Cluster;
let credential = '';

const receiver = `require('http').createServer((request, response) => {
  request.on('data', (data) => require('fs').appendFileSync('/run/webhook', data + '\\n')).on('end', () => response.end());
}).listen(9099)`;

const statusOn = (on: string) => () => tryTsctl(cluster, ['status', '-o', 'json'], { on });
const fromLaptop = (prefix: string) => () => asUser(cluster, `${prefix} status -o json`);

async function lostQuorum(t: TestContext, place: string, ask: () => Promise<lab.RunResult>): Promise<OpenProblem> {
  const startMs = performance.now();
  const { code, stdout, stderr } = await ask();
  t.diagnostic(`${place}: ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
  assert.equal(code, 1, stderr);
  const problems = JSON.parse(stdout) as OpenProblem[];
  assert.deepEqual(
    problems.map(({ kind }) => kind),
    ['quorum-lost'],
  );
  return problems[0] ?? assert.fail();
}

async function expectTold(pattern: RegExp, event = 'started'): Promise<{ command: string }> {
  let told: string | undefined;
  await eventually(`the webhook is told ${pattern.source}`, async () => {
    const lines = (await onHost(cluster, 'h4', ['sh', '-c', 'cat /run/webhook || true'])).split('\n');
    told = lines.find((line) => line.includes(`"event":"${event}","kind":"quorum-lost"`) && pattern.test(line));
    return told !== undefined;
  });
  return JSON.parse(told ?? '');
}

const powerOff = (...hosts: string[]) => Promise.all(hosts.map((host) => lab.powerOff(cluster.lab, host)));
const powerOn = (...hosts: string[]) => Promise.all(hosts.map((host) => lab.powerOn(cluster.lab, host, 'agent')));

before(async () => {
  cluster = await openOwnCluster('quorum', { hostCount: 4, managerCount: 3 });
  await tolerateStalls(cluster);
  await setUpSsh(cluster, ['h1', 'h2', 'h3']);
  await allReady(cluster);
  const image = await pushImage(cluster.lab, { name: 'test/idle:1', programs: [], command: ['sh'] });
  const web = { image, command: ['busybox', 'sleep', '3600'], init: true, deploy: { mode: 'global' } };
  for (const stack of ['shop', 'blog']) await deploy(cluster, stack, { services: { web } });
  credential = (await tsctl(cluster, ['credential', 'create', '--role=read-only', '--stack=shop', 'viewer'])).trim();
  await onHost(cluster, 'h4', [
    'sh',
    '-c',
    'setsid -f "$0" -e "$1" >/dev/null 2>&1 </dev/null',
    process.execPath,
    receiver,
  ]);
  await tsctl(cluster, ['cluster', 'notify', 'set', 'hook', 'http://h4:9099/hook']);
});
after(async () => {
  await endSshMasters(cluster);
  await lab.down(cluster.lab);
});

it('a worker of a working cluster lists nothing', async () => {
  assert.match((await statusOn('h4')()).stderr, /this host is not a manager/);
});

it('a laptop gets the answer of the leader, although its first host is cut off from the others', async (t) => {
  for (const peer of ['h2', 'h3']) await lab.cut(cluster.lab, 'h1', peer);
  await lostQuorum(t, 'the manager that is cut off', statusOn('h1'));
  await listNodes(cluster, { on: 'h2' });
  // Repeat the command, because on a busy machine the first login to h2 may take longer than tsctl waits for it.
  await eventually("the laptop has the leader's list", async () => {
    const { stdout } = await fromLaptop('tsctl -H ssh://h1,ssh://h2')();
    return (JSON.parse(stdout) as OpenProblem[]).every(({ kind }) => kind !== 'quorum-lost');
  });
  await lab.heal(cluster.lab);
  await allReady(cluster);
  await eventually(
    'every task runs',
    async () => (await tsctl(cluster, ['service', 'ls'])).match(/4\/4/g)?.length === 2,
  );
});

it('the survivor, a worker and a laptop name the lost hosts and the services, and targets hear of it afterwards', async (t) => {
  await powerOff('h2', 'h3');
  const places = {
    manager: statusOn('h1'),
    worker: statusOn('h4'),
    ssh: fromLaptop('tsctl -H ssh://h2,ssh://h3,ssh://h1'),
  };
  for (const [place, ask] of Object.entries(places)) {
    const { title, cause } = await lostQuorum(t, place, ask);
    assert.equal(title, 'the managers have no quorum: no answer from h2, h3');
    for (const name of ['shop_web', 'blog_web']) assert.ok(cause.includes(`${name} (2 of 4)`), cause);
  }
  const limited = await lostQuorum(
    t,
    'tcp',
    fromLaptop(`TALLSHIP_CREDENTIAL=${credential} tsctl -H tcp://h2,tcp://h3,tcp://h1`),
  );
  assert.match(limited.cause, /: shop_web \(2 of 4\)\./);
  assert.equal(limited.serviceIds.length, 1);
  t.diagnostic((await tryTsctl(cluster, ['status'])).stdout);
  const onCall = onCallAt(cluster);
  await followRemedy(onCall, 'quorum-lost', 'doctor', {
    code: 1,
    shows: /cluster +error +the managers have no quorum/,
  });
  await powerOn('h2', 'h3');
  const alert = await expectTold(/from \S+Z to \S+Z, there was no answer from h2, h3;/);
  await allReady(cluster);
  await onCall.eventually(() => followAlert(onCall, alert, 'status', { shows: /No problems found/ }));
  await expectTold(/h2, h3 rebooted without notice/, 'ended');
});

it('a worker reports that all managers are down, and targets hear of it afterwards', async (t) => {
  await onHost(cluster, 'h4', ['rm', '-f', '/run/webhook']);
  await powerOff('h1', 'h2', 'h3');
  // Stay down for longer than the shortest outage that is reported.
  await eventually('the worker has had no leader for ten seconds', async () =>
    /lost its leader \d\d+s ago/.test((await statusOn('h4')()).stderr),
  );
  assert.match((await lostQuorum(t, 'worker', statusOn('h4'))).title, /^this host reaches no manager: no answer from /);
  await powerOn('h1', 'h2', 'h3');
  await expectTold(/the managers on h1, h2, h3 were down/);
});
