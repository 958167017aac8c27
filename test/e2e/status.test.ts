import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, it, type TestContext } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { eventually, onHost, openOwnCluster, tolerateStalls, tryTsctl, tsctl, withFile } from './cluster.ts';
import type { Cluster } from './cluster.ts';
import { withoutDetours } from './without-detours.ts';

/*
 * Plants faults that take a site down. The tests build on each other. They report how long each fault went unnamed, and
 * test/sim/control-plane/status.test.ts asserts the limit, on a simulated clock.
 */
let cluster: Cluster;
let image = '';
let dashboard: ChildProcess | undefined;
let dashboardUrl = '';

/** `/` is missing, `/cgi-bin/fail` answers 500, and `/cgi-bin/hang` never answers. */
const www = String.raw`mkdir -p /tmp/cgi-bin; cd /tmp
  printf '#!/bin/sh\nprintf "Status: 500 X\\r\\n\\r\\n"\n' >cgi-bin/fail
  printf '#!/bin/sh\nexec busybox sleep 100\n' >cgi-bin/hang; chmod +x cgi-bin/*; exec busybox httpd -f -p`;
const answers = (script: string): string => `exec busybox nc -ll -p 80 -e sh -c '${script}'`;

function site(name: string, script: string, more: object = {}, deploy: object = {}): object {
  const labels = { 'tallship.domain': `${name}.test`, 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  const quick = { restart_policy: { delay: '1s' }, update_config: { monitor: '1s' } };
  return { image, init: true, command: ['sh', '-c', script], labels, deploy: { ...quick, ...deploy }, ...more };
}

const on = (host: string): object => ({ placement: { constraints: [`node.hostname == ${host}`] } });

function release(stack: string, services: object, ...flags: string[]): ReturnType<typeof tryTsctl> {
  return withFile('compose.yaml', JSON.stringify({ services }), (path) =>
    tryTsctl(cluster, ['stack', 'deploy', ...flags, '-c', path, stack]),
  );
}

const lineOf = ({ kind, title, cause }: OpenProblem): string => `${kind}: ${title}: ${cause}`;

/** Waits until the dashboard's API and `tsctl status` list exactly these problems, in any order. */
async function expectProblems(
  t: TestContext,
  expected: readonly RegExp[],
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const startMs = performance.now();
  const unseen = new Set(expected);
  const compare = (problems: readonly OpenProblem[]): void => {
    const lines = problems.map(lineOf);
    for (const pattern of unseen)
      if (lines.some((line) => pattern.test(line)) && unseen.delete(pattern))
        t.diagnostic(`${((performance.now() - startMs) / 1000).toFixed(0)} s: ${pattern.source}`);
    const missing = expected.filter((pattern) => !lines.some((line) => pattern.test(line)));
    const others = lines.filter((line) => !expected.some((pattern) => pattern.test(line)));
    assert.deepEqual({ missing, others }, { missing: [], others: [] });
  };
  await eventually('the problems are listed', async () => {
    await meanwhile?.();
    const response = await fetch(new URL('api/problems', dashboardUrl));
    compare(((await response.json()) as { problems: OpenProblem[] }).problems);
    const { code, stdout } = await tryTsctl(cluster, ['status', '-o', 'json']);
    compare(JSON.parse(stdout));
    return code === (expected.length === 0 ? 0 : 1);
  });
}

before(async () => {
  cluster = await openOwnCluster('status', { hostCount: 3, managerCount: 1 });
  const program = join(import.meta.dirname, '../../deploy/lab/lab');
  const child = spawn(program, ['--name', cluster.lab.spec.name, 'dashboard'], {
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  dashboard = child;
  [image, [dashboardUrl]] = await Promise.all([
    pushImage(cluster.lab, { name: 'test/faults:1', programs: [], command: ['sh'] }),
    once(createInterface(child.stdout), 'line'),
    tolerateStalls(cluster),
    ...['h1', 'h2'].map((host) => tsctl(cluster, ['node', 'update', '--label-add', 'edge=true', host])),
  ]);
  await tsctl(cluster, ['ingress', 'configure', '--constraint', 'node.labels.edge==true']);
});
after(async () => {
  if (dashboard?.pid !== undefined && dashboard.exitCode === null) process.kill(-dashboard.pid, 'SIGINT');
  await lab.down(cluster.lab);
});

it('lists nothing for a healthy cluster, and warns at the end of a deploy of a port that is not HTTP', async (t) => {
  const job = { image, command: ['sh', '-c', 'exit 0'], restart: 'no' };
  const good = await release('good', { web: site('good', `${www} 80`, {}, on('h3')), job });
  assert.deepEqual([good.code, good.stderr.match(/warning.*/g)], [0, null]);
  await expectProblems(t, []);
  // The lab's hosts share the disk and the memory of the machine that runs the test, which may be short of either.
  const all = JSON.parse(await tsctl(cluster, ['status', '--all', '-o', 'json'])) as OpenProblem[];
  const ofCluster = all.filter(({ kind }) => !['disk-filling', 'bind-filling', 'memory-low'].includes(kind));
  assert.deepEqual(ofCluster, []);
  assert.equal((await tsctl(cluster, ['status'])).trim().split('\n').at(-1), 'No problems found.');
  const { code, stderr } = await release('bad', { other: site('other', answers('echo another-protocol')) });
  assert.equal(code, 0);
  assert.match(stderr, /warning: other.test: port 80 does not speak HTTP/);
  assert.match(stderr, /^warning: visitors of other.test get errors; see `tsctl ingress ls`$/m);
});

it('names the faults of services, and forgets them with their tasks', async (t) => {
  const healthcheck = { test: 'echo no database; exit 1', interval: '1s', retries: 2 };
  const services = {
    other: site('other', answers('echo another-protocol')),
    port: site('port', `${www} 81`),
    loopback: site('loopback', `${www} 127.0.0.1:80`),
    silent: site('silent', 'exec busybox sleep 600'),
    errors: site('errors', answers(String.raw`read line; printf "HTTP/1.0 500 X\r\n\r\n"; busybox sleep 1`)),
    api: site('api', `${www} 80`),
    slow: site('slow', `${www} 80`),
    hangup: site('hangup', answers('read line')),
    stalled: site('stalled', answers('busybox cat >/dev/null')),
    crash: site('crash', 'exit 3'),
    unhealthy: site('unhealthy', `${www} 80`, { healthcheck }),
    image: site('image', '', { image: `${lab.registryAddress}/test/missing:1` }),
    unplaced: site('unplaced', `${www} 80`, {}, on('h9')),
    zero: site('zero', `${www} 80`, {}, { replicas: 0 }),
  };
  const { code, stderr } = await release('bad', services, '--detach');
  assert.equal(code, 0, stderr);
  const get = (host: string, path: string): string =>
    `curl -s -m 1 -H 'Host: ${host}' http://${lab.mainAddress('h1')}/cgi-bin/${path}`;
  const visit = (): Promise<unknown> =>
    lab.exec(cluster.lab, 'router', ['sh', '-c', `${get('slow.test', 'hang')}; ${get('api.test', 'fail')}; true`]);
  const expected = [
    /other.test is down: port 80 does not speak HTTP/,
    /port.test is down: .*it listens on 81, so check tallship.domain.port/,
    /loopback.test is down: .*only at localhost/,
    /silent.test is down: .*listens? on port 80/,
    /errors.test is down: the task responds with HTTP 500/,
    /api.test is down: many requests end with a 5xx status/,
    /slow.test is down: many requests end .*without a response/,
    /hangup.test is down: the task closes the connection without a response/,
    /stalled.test is down: the task does not respond/,
    /crash.test is down: .*exit \(3\)/,
    /unhealthy.test is down: .*no database/,
    /image.test is down: .*test\/missing/,
    /unplaced.test is down: .*do not match node.hostname == h9/,
    /^deploy-failed: the deploy of stack bad failed/,
    /zero.test is down: the service has no tasks/,
  ];
  await expectProblems(t, expected, visit);
  const [routes, stack] = await Promise.all([
    tsctl(cluster, ['ingress', 'ls']),
    tsctl(cluster, ['stack', 'status', 'bad']),
  ]);
  assert.deepEqual(routes.match(/^\S+(?= +\S+ +healthy)/gm), ['good.test']);
  assert.match(stack, /^stalled +1\/1 +unhealthy .*\n +stalled.test is down: the task does not respond/m);
  const fixed = await release('bad', { api: site('api', `${www} 0.0.0.0:80`) }, '--prune');
  assert.deepEqual([fixed.code, fixed.stderr.match(/warning.*/g)], [0, null], fixed.stderr);
  await expectProblems(t, []);
  await tsctl(cluster, ['stack', 'rm', 'bad']);
});

it('names the faults of hosts and of the network between them', async (t) => {
  await withoutDetours(t, cluster);
  await onHost(cluster, 'h3', ['sh', '-c', 'busybox httpd -p 80 >/dev/null 2>&1']);
  await tsctl(cluster, ['node', 'update', '--label-add', 'edge=true', 'h3']);
  await lab.cut(cluster.lab, 'h2', 'h3');
  await expectProblems(t, [
    /^proxy-failed: the proxy of node h3 fails: .*port 80/,
    /^link-down: the link between h2 and h3 is down/,
    /^domain-failing: good.test is failing in part: the proxy cannot connect to port 80: .*seen from h2/,
  ]);
  await lab.powerOff(cluster.lab, 'h3');
  await expectProblems(t, [
    /^node-down: node h3 is down/,
    /^tasks-failing: .* good.test is down, except possibly on h3: /,
  ]);
});
