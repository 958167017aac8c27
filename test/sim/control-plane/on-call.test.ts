/** Everyday incidents: the entry has the cause, and its command is the next step itself. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Outcome } from '../../../cli/testing/run-tsctl.ts';
import { checkTask } from '../../../cli/topology/trace/url-checks.ts';
import { backupsService } from '../../../manager/api/backups/backups.ts';
import { createIngress } from '../../../manager/api/routes/ingress.ts';
import { ended, withFailure } from '../../../manager/deployments/transitions.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { outagePolicyLabel } from '../../../proto/model/cluster/outage.ts';
import type { Fault } from '../../../proto/model/health/faults/fault.ts';
import { stackLabel } from '../../../proto/model/stacks/stack.ts';
import { ingressOverview } from '../../../manager/routes/index.ts';
import { isServing } from '../../../proto/model/services/task-status.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import { BackupCluster } from './backup-cluster.ts';
import { DataCluster } from './data-cluster.ts';
import { suggestions } from './follow-advice.ts';
import { sshOfSoundHost } from './sound-host.ts';
import { chain, labels, service } from './stack.ts';
import { reportCall, start, startSite, watch } from './watched-cluster.ts';

test('a failed deploy is as old as its last failure, and quotes the crash to the user alone', async (t) => {
  const { stack, cluster, notified, logs, type, entry } = await start(t);
  await stack.deploy(chain(service('web', 'bad')));
  await cluster.clock.advance(240_000);
  const beforeMs = cluster.clock.now();
  await stack.deploy(chain(service('web', 'bad'), service('api', 'v1')));
  await notified.elect();
  await cluster.clock.advance(5000);
  const { sinceMs, command, logSource = '' } = entry('deploy-failed');
  assert.ok(sinceMs >= beforeMs);
  assert.equal(command, 'tsctl service logs --tail 50 web');
  logs.set(logSource, ['Traceback:', "KeyError: 'URL'"]);
  assert.match((await type('status', 1)).out, /^ +log: KeyError: 'URL'$/m);
  assert.match((await type('stack status s')).err, /log: KeyError: 'URL'/);
  assert.doesNotMatch((await type('status -o json', 1)).out + JSON.stringify(notified.payloads()), /KeyError/);
});

test('a domain with the wrong port names the right one, and the command restores it', async (t) => {
  const { cluster, type, entry, report } = await startSite(t);
  await type('service update -d --label-add tallship.domain.port=8080 web');
  await report('the proxy cannot connect to port 8080: connection refused', true);
  assert.match(entry('domain-failing').cause, /its tasks listen on port 80,/);
  await type(entry('domain-failing').command);
  assert.equal(cluster.store.view().byName('SERVICE', 'web')?.spec.labels['tallship.domain.port'], '80');
});

test('a site that answers 500 quotes its error, and names a database without disk space', async (t) => {
  const { cluster, notified, logs, type, entry, report, tasksOf } = await startSite(t);
  reportCall(notified, 'web', 'db');
  await report('the task responds with HTTP 500', false);
  logs.set(tasksOf('web').find(isServing)?.id ?? '', ['FATAL: no space left', '"GET / HTTP/1.1" 500']);
  assert.match((await type('status', 1)).out, /log: FATAL: no space left/);
  const { nodeId } = tasksOf('db').find(isServing) ?? assert.fail();
  await cluster.store.update((tx) => {
    const { description } = tx.get('NODE', nodeId) ?? assert.fail();
    tx.patch('NODE', nodeId, { description: { ...description, diskPressure: 'it is full' } });
  });
  await cluster.clock.advance(11_000);
  assert.match(entry('domain-failing').cause, /it needs db, whose node \S+ is low on disk space/);
  assert.equal(entry('domain-failing').causedBy, entry('disk-low').id);
});

test('a sick node explains the failed queries of its running database only if its disk is broken', async (t) => {
  const { cluster, notified, entry, report, tasksOf } = await startSite(t);
  reportCall(notified, 'web', 'db');
  const { nodeId } = tasksOf('db').find(isServing) ?? assert.fail();
  assert.notEqual(tasksOf('web').find(isServing)?.nodeId, nodeId);
  await report('the task responds with HTTP 500', false);
  const makeSick = async (condition: Fault): Promise<OpenProblem> => {
    await cluster.store.update((tx) => {
      const { description } = tx.get('NODE', nodeId) ?? assert.fail();
      tx.patch('NODE', nodeId, { description: { ...description, conditions: [condition] } });
    });
    await cluster.clock.advance(20_000);
    assert.deepEqual(entry('host-sick').nodeIds, [nodeId]);
    return entry('domain-failing');
  };
  const unrelated = await makeSick({ kind: 'runtime-broken', params: { error: 'crun is missing' } });
  assert.equal(unrelated.causedBy, undefined);
  assert.doesNotMatch(unrelated.cause, /it needs db/);
  const explained = await makeSick({
    kind: 'disk-unwritable',
    params: { path: '/data', error: 'read-only file system' },
  });
  assert.equal(explained.causedBy, entry('host-sick').id);
  assert.match(explained.cause, /it needs db, whose replica .* has a broken disk/);
});

test('a site that fails in part quotes only the task that fails', async (t) => {
  const { cluster, logs, type, report, tasksOf } = await startSite(t, 2);
  const [failing = assert.fail(), sound = assert.fail()] = tasksOf('web').filter(isServing);
  logs.set(sound.id, ['cannot import prices']);
  await report('the task responds with HTTP 500', false, [failing]);
  await cluster.clock.advance(5000);
  assert.doesNotMatch((await type('status', 1)).out, /log:/);
  logs.set(failing.id, ['error: no cart']);
  assert.match((await type('status', 1)).out, /log: error: no cart/);
});

test('machine ls marks a drained node, and keeps the status in JSON', async (t) => {
  const { cluster, type } = await start(t);
  await type(`node update --availability drain ${cluster.agents[0]?.nodeId}`);
  assert.equal((await type('machine ls')).out.match(/ Ready \(drained\) /g)?.length, 1);
  assert.match((await type('machine ls --format {{.Status}}/{{.Availability}}')).out, /^Ready\/drain$/m);
  assert.match((await type('machine ls -o json')).out, /"status": "Ready",\s+"availability": "drain"/);
});

test('what was turned off and forgotten is a risk, and the command turns it on', async (t) => {
  const { stack, cluster, notified, type, find, entry, tasksOf } = await start(t);
  await stack.mustDeploy(
    chain(
      service('web', 'v1'),
      { ...service('worker', 'v1'), replicas: 2 },
      { ...service('spare', 'v1'), replicas: 0 },
    ),
  );
  const node = cluster.store.view().list('NODE')[0]?.id ?? '';
  for (const [command, kind] of [
    ['service scale -d worker=0', 'service-stopped'],
    ['stack stop -p s worker', 'service-stopped'],
    [`node update --availability pause ${node}`, 'node-drained'],
  ] as const) {
    await type(command);
    await notified.expectListed(11_000, []);
    await type(entry(kind).command);
    await cluster.clock.advance(11_000);
    assert.equal(find(kind), undefined);
    assert.equal(tasksOf('worker').filter(isServing).length, 2);
  }
  await type('stack stop -p s');
  await cluster.clock.advance(11_000);
  assert.equal(find('service-stopped'), undefined);
});

test('a hung job is not over until the run that replaces it has ended', async (t) => {
  const { stack, notified, type } = await start(t);
  const task = { container: { image: 'job' }, restart: { condition: 'RESTART_NONE' } } as const;
  const job = { name: 'job', mode: 'REPLICATED_JOB', replicas: 1, task } as const;
  await stack.mustDeploy(chain({ ...job, labels: { ...labels, 'tallship.schedule': '* * * * *' } }));
  await notified.expect(240_000, ['started job-late job']);
  await type('service run --restart --detach job');
  await notified.expect(240_000, []);
});

test('a repository that has disappeared is noticed without a backup, but one failed attempt is not', async (t) => {
  const backups = await BackupCluster.start(t);
  const { cluster, notified, find, entry } = await watch(t, backups.data.sim);
  notified.openRepository = () => backups.leader.open();
  assert.equal((await backups.tsctl('configure /mnt/backups')).code, 0);
  const { password } = backups;
  backups.steps.length = 0;
  backups.password = undefined;
  await cluster.clock.advance(130_000);
  backups.password = password;
  await notified.expectListed(0, []);
  await notified.expectListed(200_000, []);
  assert.deepEqual(backups.steps, ['node1 init', 'node1 init', 'node1 init']);
  backups.password = undefined;
  await notified.expectListed(160_000, ['backup-unreachable backups']);
  assert.match(entry('backup-unreachable').cause, /^there is no repository at \/mnt\/backups on node1;/);
  assert.equal(backups.password, undefined, 'no repository is created');
  await notified.expect(300_000, ['started backup-unreachable backups']);
  await notified.elect();
  await notified.expect(60_000, []);
  backups.password = password;
  await notified.expect(70_000, ['ended backup-unreachable backups']);
  assert.equal(find('backup-unreachable'), undefined);
});

test('deleted data gets a restore, but an unmounted disk and backups on a dead host do not', async (t) => {
  const data = await DataCluster.start(t);
  const { disk, containers, machine } = data.agent(1);
  disk.driver.mountTable.set('/disk', 'xfs');
  machine.disk.put('/disk/rows', '1');
  machine.disk.syncNames();
  await data.deploy('files', ['/disk'], { on: 1 });
  await data.deploy('db', ['data'], { on: 1 });
  await data.setDisk(1, 'data', 'STORAGE_USED');
  const backups = await BackupCluster.attach(t, data);
  assert.equal((await backups.tsctl('configure /mnt/backups')).code, 0);
  await backups.run();
  const { cluster, notified } = await watch(t, data.sim);
  const entryOf = (name: string): OpenProblem =>
    notified.problems().find(({ object }) => object === name) ?? assert.fail(name);
  disk.driver.mountTable.delete('/disk');
  disk.states.delete('data');
  for (const { id } of containers.list()) containers.exit(id, 1);
  await cluster.clock.advance(40_000);
  assert.equal(entryOf('db').command, 'tsctl backup restore data');
  assert.match(entryOf('files').cause, /is missing on node\d; mount its file system$/);
  assert.match(
    data.waitingMessages('files'),
    /mount its file system; if that is lost, .* restore its newest backup, or /,
  );
  assert.doesNotMatch(entryOf('files').command, /restore/);
  await data.power(1, 'off');
  await cluster.clock.advance(30_000);
  assert.doesNotMatch(entryOf('db').command, /restore/);
  assert.match(
    data.waitingMessages('db'),
    /which is down; bring it back, or only if it is lost for good, .*; no restore works while node1, which has the backups/,
  );
  assert.doesNotMatch(data.waitingMessages('db'), /backup restore/);
});

for (const policy of ['replace', 'wait'])
  test(`no view offers a restore while the host with the backups is down too (outage policy ${policy})`, async (t) => {
    const data = await DataCluster.start(t);
    await data.deploy('db', ['data'], { on: 2, labels: { [stackLabel]: 's', [outagePolicyLabel]: policy } });
    await data.setDisk(2, 'data', 'STORAGE_USED');
    const backups = await BackupCluster.attach(t, data);
    assert.equal((await backups.tsctl('configure /mnt/backups')).code, 0);
    await backups.run();
    const { cluster, notified, type, entry } = await watch(t, data.sim);
    const viewsAfter = async (node: number, power: 'on' | 'off'): Promise<string[]> => {
      await data.power(node, power);
      await cluster.clock.advance(40_000);
      const { cause, command } = entry('tasks-failing');
      const [row, tasks] = [await type('stack status s'), await type('service ps --no-trunc db')];
      return [`${cause} ${command}`, row.out.replaceAll(/\s+/g, ' '), tasks.out];
    };
    const restore = /tsctl backup restore/;
    for (const text of await viewsAfter(2, 'off')) assert.match(text, restore);
    const [listed = '', ...tables] = await viewsAfter(1, 'off');
    for (const text of [listed, ...tables]) assert.doesNotMatch(text, restore);
    for (const text of tables) assert.match(text, /; no restore works while node1, which has the backups, is down/);
    for (const text of await viewsAfter(1, 'on')) assert.match(text, restore);
    notified.isHostAlive = () => true;
    await cluster.clock.advance(11_000);
    const { out } = await type('stack status s -o json');
    assert.match(out, /"cause": ?"volume data is on node2, which is down",\s*"next": ?"tsctl machine ssh node2 /);
    assert.doesNotMatch(out, /"fact"/);
  });

test("the agent reports a pause of a task's container, and its end", async (t) => {
  const { cluster, notified, entry, tasksOf } = await start(t);
  await cluster.create({ name: 'web', replicas: 1, task: { container: { image: 'v1' } } });
  await notified.expectListed(20_000, []);
  const [{ nodeId, status } = assert.fail()] = tasksOf('web');
  const { containers } = cluster.agents.find((agent) => agent.nodeId === nodeId) ?? assert.fail();
  containers.change(status.containerId, 'pause', { status: 'paused' });
  await notified.expectListed(10_000, ['tasks-failing web']);
  assert.equal(entry('tasks-failing').cause, 'its container is paused');
  containers.change(status.containerId, 'unpause', { status: 'running' });
  await cluster.clock.advance(2000);
  assert.deepEqual(tasksOf('web').map(isServing), [true]);
});

test('a task that cannot pull its image stays listed between attempts, and is not referred to its log', async (t) => {
  const { cluster, notified, entry } = await start(t);
  await cluster.create({ name: 'web', replicas: 1, task: { container: { image: 'unreachable' } } });
  await cluster.clock.advance(60_000);
  for (let seconds = 0; seconds < 60; seconds += 1) await notified.expectListed(1000, ['crash-loop web']);
  assert.equal(entry('crash-loop').command, 'tsctl service ps --no-trunc web');
});

test('backup ls, and stack status of a stack with backups, print the entry of a lost repository', async (t) => {
  const backups = await BackupCluster.start(t);
  const { cluster, notified, type } = await watch(t, backups.data.sim);
  await cluster.create(service('db', 'v1', { volume: 'data' }));
  await backups.data.settle();
  for (const node of [1, 2, 3]) await backups.data.setDisk(node, 'data', 'STORAGE_USED');
  notified.openRepository = () => backups.leader.open();
  assert.equal((await backups.tsctl('configure /mnt/backups')).code, 0);
  await backups.run();
  const more = { Backups: backupsService({ store: cluster.store, backups: () => backups.leader }) };
  const commands = ['backup ls', 'stack status s'];
  for (const command of commands) assert.doesNotMatch((await type(command, 0, more)).err, /cannot be reached/);
  backups.password = undefined;
  await notified.expectListed(200_000, ['backup-unreachable backups']);
  for (const command of commands)
    assert.match(
      (await type(command, 0, more)).err,
      /^! the backups cannot be reached .*\n {2}there is no repository at [^]*^ {2}run: tsctl backup run$/m,
    );
});

test('a proxy that fails suggests the checks of its host, which fail although the host itself looks sound', async (t) => {
  const { cluster, notified, typeWithSsh, entry } = await startSite(t);
  const nodeId = cluster.agents[0]?.nodeId ?? '';
  const type = (command: string): Promise<Outcome> =>
    typeWithSsh(command, sshOfSoundHost('node1', nodeId, cluster.clock.now()));
  const before = await type('doctor node1');
  assert.equal(before.code, 0, before.out + before.err);
  notified.reportProxy(nodeId, { error: 'port 80 is in use on this node' });
  await cluster.clock.advance(15_000);
  assert.equal(entry('proxy-failed').command, 'tsctl doctor node1');
  const { code, out } = await type(entry('proxy-failed').command);
  assert.match(out, /^node1 +ports +error +the proxy of node node1 fails: port 80 is in use on this node$/m);
  assert.equal(code, 1);
  assert.equal((await type('status ack proxy-failed/node1')).code, 0);
  assert.equal((await type('doctor node1')).code, 0);
});

test('doctor, which a slow test suggests, names that test even if the entry has ended meanwhile', async (t) => {
  const { cluster, typeWithSsh, find, entry } = await start(t);
  const [agent = assert.fail()] = cluster.agents;
  agent.faults.slow('pool', () => 31_000);
  await cluster.clock.advance(120_000);
  const { title, command } = entry('host-sick');
  assert.match(title, /may be sick/);
  const doctor = async (): Promise<Outcome> => {
    const InconclusiveTests = await new Promise((resolve) =>
      agent.inAgent(({ node }) => resolve(node.monitor.inconclusiveTests)),
    );
    return typeWithSsh(
      command,
      sshOfSoundHost('node1', agent.nodeId, cluster.clock.now(), undefined, { InconclusiveTests }),
    );
  };
  assert.match((await doctor()).out, /^node1 +node .*the test of pool passed, but took 31s$/m);
  agent.faults.repair();
  await cluster.clock.advance(60_000);
  const { code, out } = await doctor();
  assert.deepEqual([find('host-sick'), code], [undefined, 0]);
  assert.match(out, /^node1 +node +warning +in the past hour, the test of pool passed, but took 31s$/m);
});

test('doctor fails for a check that could not run, but not for a warning of the same check', async (t) => {
  const { cluster, typeWithSsh } = await startSite(t);
  const doctor = async (disk: string): Promise<[code: number, findings: string]> => {
    const ssh = sshOfSoundHost('node1', cluster.agents[0]?.nodeId ?? '', cluster.clock.now(), disk);
    const { code, out } = await typeWithSsh('doctor node1 --format "{{.Status}} {{.Check}}: {{.Detail}}"', ssh);
    return [code, out.replaceAll(/^ok .*\n/gm, '')];
  };
  // The fake host has no kernel tables, like a container. That check is one of the few that may be left out.
  const tables = "warning tables: not tested: the kernel's tables cannot be read\n";
  const unmeasured = 'warning disk: not tested: `df` did not report the free space\n';
  assert.deepEqual(await doctor(''), [1, unmeasured + tables]);
  const low = 'warning disk: only 1.5GiB free for /var/lib/tallship\n';
  assert.deepEqual(await doctor('/dev/vda 8000000 1 1572864'), [0, low + tables]);
});

test('the trace of a site that has stopped listening suggests commands that show its ports and replace its task', async (t) => {
  const { cluster, notified, type, tasksOf } = await startSite(t);
  const { id: taskId } = tasksOf('web').find(isServing) ?? assert.fail();
  const reason = 'the proxy cannot connect to port 80: connection refused';
  const faults = [{ taskId, routes: ['shop.test'], reason, kind: 'ROUTE_FAULT_REFUSED' as const, isUnreachable: true }];
  const status = decode('ProxyStatus', encode('ProxyStatus', { serving: true, tasks: { faults } }));
  const proxies = cluster.agents.map(({ nodeId }) => ({ nodeId, status, connected: true, current: true }));
  const { routes } = ingressOverview(cluster.store.view(), proxies, cluster.clock.now(), notified.problems());
  const commands = suggestions(checkTask(routes[0] ?? assert.fail(), undefined).advice ?? '');
  assert.deepEqual(commands, ['stack status s', 'service update --force web']);
  for (const command of commands) await type(command);
  assert.deepEqual(
    tasksOf('web').flatMap((task) => (isServing(task) ? task.id === taskId : [])),
    [false],
  );
});

test('ingress nodes prints the entry of a proxy whose port is blocked', async (t) => {
  const { cluster, notified, type, entry } = await startSite(t);
  const [prober = '', nodeId = ''] = cluster.agents.map((agent) => agent.nodeId);
  const unused = (): never => assert.fail('the test makes no certificate');
  const options = { store: cluster.store, proxies: () => [], openTunnel: unused, dnsHook: { check: unused } };
  const more = { Ingress: createIngress(options) };
  notified.reportProxy(nodeId, {});
  assert.equal((await type('ingress nodes', 0, more)).err, '');
  const report = { nodeId: prober, audit: { proxyProbes: [{ nodeId, blockedPorts: [80] }] } };
  for (let seconds = 0; seconds < 60; seconds += 5) {
    notified.reports.notify(decode('NodeReport', encode('NodeReport', report)));
    await cluster.clock.advance(5000);
  }
  const { title, command } = entry('proxy-blocked');
  const { err } = await type('ingress nodes', 0, more);
  assert.ok(err.includes(title) && err.includes(`run: ${command}`), err);
  const listed = [entry('proxy-blocked')];
  const { out } = await type('ingress ls', 0, {
    Ingress: createIngress({ ...options, healthList: () => ({ problems: listed, acknowledged: [] }) }),
  });
  assert.match(out, /degraded[^]*node\d: the proxy cannot be reached/);
  const status = decode('ProxyStatus', encode('ProxyStatus', { serving: true }));
  const proxies = cluster.agents.map((agent) => ({ nodeId: agent.nodeId, connected: true, current: true, status }));
  const Ingress = createIngress({
    ...options,
    proxies: () => proxies,
    healthList: () => ({ problems: listed, acknowledged: [] }),
  });
  const rows = (await type('ingress nodes', 0, { Ingress })).out.split('\n').filter((row) => row.includes('reached'));
  assert.match(rows.join('\n'), /^node2 .*serving +the proxy cannot be reached *$/);
  const everywhere = proxies.map((proxy) => ({ ...entry('proxy-blocked'), nodeIds: [proxy.nodeId] }));
  const { routes } = ingressOverview(cluster.store.view(), proxies, cluster.clock.now(), everywhere);
  assert.equal(routes[0]?.health, 'degraded');
  const serviceIds = routes.map(({ serviceId }) => serviceId);
  const failing = { ...entry('proxy-blocked'), kind: 'requests-failing', cause: 'half fail', serviceIds };
  const both = ingressOverview(cluster.store.view(), proxies, cluster.clock.now(), [...listed, failing]);
  assert.match(both.routes[0]?.error ?? '', /the proxy cannot be reached; half fail$/);
});

test('a job in a crash loop is called a job, and keeps that entry until it has no attempt left', async (t) => {
  const { cluster, notified, entry } = await start(t);
  const restart = { condition: 'RESTART_ON_FAILURE', maxAttempts: 10 } as const;
  const task = { container: { image: 'bad' }, restart };
  await cluster.create({ name: 'migrate', mode: 'REPLICATED_JOB', replicas: 1, task });
  await cluster.clock.advance(25_000);
  for (let seconds = 0; seconds < 15; seconds += 1) await notified.expectListed(1000, ['crash-loop migrate']);
  assert.equal(entry('crash-loop').title, 'job migrate keeps failing');
  await notified.expectListed(60_000, ['tasks-failing migrate']);
  assert.equal(entry('tasks-failing').title, 'job migrate has failed');
});

test('a site that was scaled to 0 gets back the replicas of its Compose file', async (t) => {
  const { cluster, type, entry } = await startSite(t, 2);
  await type('service scale -d web=0');
  await cluster.clock.advance(15_000);
  assert.equal(entry('domain-failing').command, 'tsctl service scale web=2');
});

test('a task that its own node cannot connect to hangs, and one that only others miss does not', async (t) => {
  const { cluster, notified, entry, tasksOf } = await startSite(t, 2);
  const task = tasksOf('web').find(isServing) ?? assert.fail();
  await cluster.update(task.serviceId, (spec) => ({ ...spec, update: { ...spec.update, order: 'START_FIRST' } }));
  const reason = 'the proxy cannot connect to port 80: connection timed out';
  const faults = [{ taskId: task.id, routes: ['shop.test'], reason, isUnreachable: true, failedRequests: 0 }];
  const tasks = {
    faults,
    suspects: [],
    servedRoutes: ['shop.test'],
    flaws: [],
    drops: [],
    newTaskIds: [],
    probeRequestIds: [],
  };
  for (const { nodeId } of cluster.agents) if (nodeId !== task.nodeId) notified.reportProxy(nodeId, { tasks });
  await cluster.clock.advance(1000);
  assert.equal(entry('domain-failing').command, 'tsctl network trace http://shop.test');
  notified.reportProxy(task.nodeId, { tasks });
  await cluster.clock.advance(1000);
  assert.match(entry('domain-failing').cause, /^1 of 2 tasks fail.* even from its own node, so it probably hangs$/);
  assert.equal(entry('domain-failing').command, 'tsctl service update --force web');
});

test('a site whose only task hangs is not referred to its log, unless its database is the cause', async (t) => {
  const { cluster, notified, type, entry, tasksOf } = await startSite(t);
  const { id: taskId } = tasksOf('web').find(isServing) ?? assert.fail();
  const hang = { kind: 'ROUTE_FAULT_STALLED', reason: 'the task does not respond within 10 s' } as const;
  const faults = [{ taskId, routes: ['shop.test'], ...hang, isUnreachable: false, failedRequests: 0 }];
  const tasks = { faults, suspects: [], servedRoutes: [], flaws: [], drops: [], newTaskIds: [], probeRequestIds: [] };
  reportCall(notified, 'web', 'db');
  for (const { nodeId } of cluster.agents) notified.reportProxy(nodeId, { tasks });
  await cluster.clock.advance(1000);
  assert.equal(entry('domain-failing').command, 'tsctl network trace http://shop.test');
  await type('service scale -d db=0');
  await cluster.clock.advance(5000);
  assert.equal(entry('domain-failing').command, 'tsctl service scale db=1');
});

for (const [name, error, command] of [
  [
    'a wrong port',
    'nothing listens on port 80; it listens on 81, so check tallship.domain.port',
    'network trace http://shop.test',
  ],
  [
    'a health check without an answer',
    'the container is unhealthy: exceeded timeout (2s)',
    'service ps --no-trunc web',
  ],
] as const)
  test(`${name} has one command in every view, before and after it is listed`, async (t) => {
    const { cluster, type, entry, tasksOf } = await startSite(t);
    const { id, status } = tasksOf('web').find(isServing) ?? assert.fail();
    const unready = { ...status, error, healthy: false, checkFailure: 'CHECK_FAILS' } as const;
    await cluster.store.update((tx) => tx.patch('TASK', id, { status: unready }));
    const commands = async (): Promise<unknown> => (await type('stack status s')).out.match(/(?<=run: tsctl ).*/g);
    assert.deepEqual(await commands(), [command]);
    await cluster.clock.advance(5000);
    assert.deepEqual([entry('tasks-failing').command, await commands()], [`tsctl ${command}`, [command]]);
    const [deployment = assert.fail()] = cluster.store.view().list('DEPLOYMENT');
    const failure = decode(
      'DeploymentStatus',
      encode('DeploymentStatus', { error: { code: 'timeout', message: 'late', serviceName: 'web' } }),
    );
    const failed = ended({ ...deployment, status: withFailure(deployment, failure.error ?? assert.fail()) }, 'failed');
    await cluster.store.update((tx) => tx.patch('DEPLOYMENT', deployment.id, { status: failed }));
    await cluster.clock.advance(5000);
    assert.equal(entry('deploy-failed').command, `tsctl ${command}`);
  });

test('another backup is suggested only while the node of the backup directory is up', async (t) => {
  const backups = await BackupCluster.start(t);
  const { cluster, entry } = await watch(t, backups.data.sim);
  assert.equal((await backups.tsctl('configure /mnt/backups')).code, 0);
  await backups.data.power(1, 'off');
  await cluster.clock.advance(30_000);
  await backups.tsctl('run');
  await cluster.clock.advance(30_000);
  assert.match(entry('backup-failed').wait ?? '', /^no backup works until node1/);
  await backups.data.power(1, 'on');
  await cluster.clock.advance(20_000);
  assert.equal(entry('backup-failed').command, 'tsctl backup run');
});

test('an acknowledged finding about a host stays so while its restarted agent has none to report', async (t) => {
  const { cluster, notified, type, find, entry } = await start(t);
  const { nodeId } = cluster.agents[0] ?? assert.fail();
  const audit = async (seconds: number, hostFindings: object[]): Promise<void> => {
    for (let at = 0; at < seconds; at += 10) {
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId, audit: { hostFindings } })));
      await cluster.clock.advance(10_000);
    }
  };
  const findings = [{ check: 'kernel', status: 'warning', detail: 'cgroups are missing' }];
  await audit(70, findings);
  await type(`status ack ${entry('host-unfit').id}`);
  await audit(120, []);
  await audit(70, findings);
  assert.equal(find('host-unfit'), undefined);
  await audit(200, []);
  await audit(70, findings);
  assert.ok(find('host-unfit'));
});

test("Docker's copy of an imported project is a problem while it runs and the cluster has the stack", async (t) => {
  const { stack, cluster, notified, find, entry } = await start(t);
  const { nodeId } = cluster.agents[0] ?? assert.fail();
  const audit = async (dockerCopies: object[]): Promise<void> => {
    for (let round = 0; round < 4; round += 1) {
      notified.reports.notify(decode('NodeReport', encode('NodeReport', { nodeId, audit: { dockerCopies } })));
      await cluster.clock.advance(10_000);
    }
  };
  const copies = ['s', 'removed'].map((name) => ({ stack: name, containers: [`${name}-web-1`] }));
  await audit(copies);
  assert.equal(find('docker-copy-running'), undefined);
  await stack.deploy(chain(service('web', 'v1')));
  await audit(copies);
  await notified.elect();
  await audit(copies);
  assert.match(
    entry('docker-copy-running').command,
    /^tsctl machine ssh \S+ 'sudo docker stop \$\(sudo docker update --restart no s-web-1\)'$/,
  );
  await audit([]);
  assert.equal(find('docker-copy-running'), undefined);
});

test('stack status says that a domain is degraded while an ingress node is down', async (t) => {
  const { cluster, type, tasksOf } = await startSite(t);
  const used = tasksOf('web').map(({ nodeId }) => nodeId);
  const idle =
    cluster.store
      .view()
      .list('NODE')
      .find(({ id }) => !used.includes(id)) ?? assert.fail();
  let view = cluster.store.view();
  const unused = (): never => assert.fail('the test makes no certificate');
  const options = { store: cluster.store, proxies: () => [], openTunnel: unused, dnsHook: { check: unused } };
  const Ingress = { ...createIngress(options), GetIngress: async () => ingressOverview(view, [], cluster.clock.now()) };
  assert.doesNotMatch((await type('stack status s', 0, { Ingress })).out, /degraded/);
  await cluster.store.update((tx) => void tx.patch('NODE', idle.id, { status: { ...idle.status, state: 'DOWN' } }));
  // The simulated agent soon makes its node ready again.
  view = cluster.store.view();
  const { out } = await type('stack status s', 0, { Ingress });
  assert.match(out, /^web +1\/1 +degraded .*\n +shop.test is degraded: node\d: the node is down$/m);
  const rows = JSON.parse((await type('stack status s -o json', 0, { Ingress })).out);
  const { health, verdict } = rows.find(({ name }: { name: string }) => name === 'web');
  assert.deepEqual([health, verdict.health], ['running', 'degraded']);
  assert.match(verdict.cause, /is degraded: .*the node is down/);
  assert.match(verdict.next, /^tsctl ingress inspect /);
  const formatted = await type('stack status s --format {{.Health}}:{{.Verdict}}', 0, { Ingress });
  assert.match(formatted.out, /^running:degraded$/m);
  assert.match((await type('stack status s -o wide', 0, { Ingress })).out, /1\/1 +degraded/);
});

test('stack status says that the previous version runs after a release has crashed', async (t) => {
  const { cluster, type, report } = await startSite(t, 2);
  const row = async (): Promise<string> => (await type('stack status s --format {{.Health}}:{{.Problem}}')).out;
  assert.doesNotMatch(await row(), /previous version/);
  await type('service update -d --no-resolve-image --update-order start-first --image bad web');
  await cluster.clock.advance(60_000);
  assert.match(await row(), /^degraded:.*update paused: .*; the previous version still runs, with 2 ready replicas$/m);
  await report('the task responds with HTTP 500', false);
  await cluster.clock.advance(15_000);
  assert.match(await row(), /^degraded:.*; the previous version still runs, with 2 ready replicas$/m);
});
