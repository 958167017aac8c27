import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import type { ServiceSpec } from '../../proto/gen/tallship/v1/ServiceSpec.ts';
import { FakeEngine } from '../testing/fake-engine.ts';
import { FakeManager } from '../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../testing/run-tsctl.ts';

let engine: FakeEngine;
let manager: FakeManager;
let digest = '';

beforeEach(async () => {
  digest = 'sha256:1';
  engine = await FakeEngine.start({
    'GET /info': { Swarm: { NodeID: 'n1' } },
    'GET /nodes/n1': { ID: 'n1', Status: { State: 'ready', Addr: '10.0.0.1' }, ManagerStatus: {} },
    'GET /swarm': { Version: { Index: 7 }, Spec: { Raft: { SnapshotInterval: 9 } }, JoinTokens: { Worker: 'TSTKN' } },
    'POST /swarm/update': undefined,
    'POST /networks/create': { Id: 'local' },
    'POST /networks/net/connect': undefined,
    'GET /distribution/box:1/json': () => ({ Descriptor: { digest }, Platforms: [] }),
    'GET /distribution/box:2/json': () => ({ Descriptor: { digest }, Platforms: [] }),
  });
  manager = await FakeManager.start();
  manager.put('CLUSTER', { workerToken: 'TSTKN', rootCertificate: 'PEM\n' });
  manager.put('NODE', {
    id: 'n1',
    description: { hostname: 'h1' },
    spec: { labels: { a: '1', b: '2' } },
    status: { state: 'READY', address: '10.0.0.1' },
  });
  manager.put('NODE', { id: 'n2', description: { hostname: 'h10', labels: { c: '3' } }, spec: { labels: { a: '1' } } });
});
afterEach(() => Promise.all([engine.stop(), manager.stop()]));

function attempt(line: string, stdin = '', env = {}): Promise<Outcome> {
  return runTsctl(line, {
    stdin,
    cwd: engine.directory,
    env: { ...engine.env, TALLSHIP_MANAGER_SOCKET: manager.socket, ...env },
  });
}

async function tsctl(...args: Parameters<typeof attempt>): Promise<string> {
  const { code, out, err } = await attempt(...args);
  assert.equal(code, 0, err);
  return out.trimEnd();
}

async function refuses(line: string, message: RegExp): Promise<void> {
  const { code, out, err } = await attempt(line);
  assert.deepEqual([code, out], [2, ''], err);
  assert.match(err, message);
}

const spec = (): ServiceSpec => manager.all('SERVICE')[0]?.spec ?? assert.fail('no service');
const bodyOf = (request: string): Record<string, unknown> => JSON.parse(String(engine.received(request)?.body));

test("inspect templates read stored names, Docker's names or both", async () => {
  const cases = {
    '{{.Status.State}} {{.status.address}}': 'READY 10.0.0.1',
    '{{.Status.State}} {{.Status.Addr}}': 'ready 10.0.0.1',
    '{{.Status.Address}} {{.Status.Addr}} {{.status.state}}': '10.0.0.1 10.0.0.1 READY',
    '{{.ManagerStatus.Leader}}': 'false',
    '{{if .Status.Addr}}yes{{end}}': 'yes',
  };
  for (const [template, expected] of Object.entries(cases))
    assert.equal(await tsctl(`node inspect -f '${template}' self`), expected);
  assert.equal(await tsctl('node inspect -o docker -f {{.Status.State}} h1'), 'ready');
  assert.equal(await tsctl('node inspect -f {{.Status.State}} h1', '', { TALLSHIP_INSPECT: 'docker' }), 'ready');
  await refuses('node inspect -f {{.Status.Nope}} h1', /unknown field \.Status\.Nope/);
  assert.doesNotMatch(await tsctl('swarm info -o docker'), /TSTKN/);
});

test("list templates have Docker's fields, and refuse unknown ones even without rows", async () => {
  assert.equal(await tsctl(`node ls --format '{{.Self}}:{{.Label "b"}}'`), 'true:2\nfalse:');
  await refuses('secret ls --format {{.Nope}}', /unknown field \.Nope \(available: .*UpdatedAt/);
});

test("filters follow Docker's rules", async () => {
  for (const nodeId of ['n1', 'n2']) manager.put('TASK', { id: `on-${nodeId}`, nodeId });
  manager.put('SERVICE', { id: 'web' });
  manager.put('SERVICE', { id: 'job', spec: { mode: 'REPLICATED_JOB' } });
  const cases = {
    'node ls -f node.label=a=1 -f node.label=b': 'n1',
    'node ls -f label=c=3 -f membership=accepted': 'n2',
    'node ls -f name=h10 -f name=other': 'n2',
    'node ps -f node=h1': 'on-n1',
    'node ps -f node=n2': 'on-n2',
    'node ps -f node=self': 'on-n1',
    'service ls -f mode=replicated': 'web',
  };
  for (const [line, expected] of Object.entries(cases)) assert.equal(await tsctl(`${line} -q`), expected, line);
  await refuses('service ls -q -f name', /expected key=value/);
  await refuses('events -f colour=red', /unknown key 'colour'/);
});

test('--env-file is literal, and --env overrides it', async () => {
  const file = join(engine.directory, 'env');
  writeFileSync(file, '\uFEFFA=1\r\n # comment\n\nB="$x" #y \nTALLSHIP_NOT_SET\nC=');
  await tsctl(`service create -d -e A=2 --env-file ${file} box:1`);
  assert.deepEqual(spec().task.container.env, ['B="$x" #y ', 'C=', 'A=2']);
  writeFileSync(file, 'A=1\nexport B=2\n');
  await refuses(`service create -d --env-file ${file} box:1`, /env:2: the variable name/);
});

test('=false turns a setting off, and does not trigger an action', async () => {
  await tsctl('service create -d -t --init --read-only=true --isolation default box:1');
  await tsctl('service update -d --init=false -t=false --force=false --no-healthcheck=false --rollback=false box');
  const { init, tty, readOnly, healthCheck } = spec().task.container;
  assert.deepEqual([init, tty, readOnly, healthCheck, spec().task.forceUpdate], [false, false, true, undefined, 0]);
  await refuses('service update --rollback --replicas 2 box', /cannot be combined with --replicas/);
});

test('--publish-rm with the published port names the container port', async () => {
  await tsctl('service create -d -p 8080:80 box:1');
  assert.match((await attempt('service update -d --publish-rm 8080 box')).err, /as in --publish-rm 80\/tcp$/m);
});

test('secret rm names the older versions that it leaves', async () => {
  for (const name of ['key', 'key@1', 'keyring']) manager.put('SECRET', { id: `id-${name}`, spec: { name } });
  const { out, err } = await attempt('secret rm key');
  assert.deepEqual([out, err], ['key\n', 'Older versions remain: key@1\n']);
});

test("list items are added and removed in Docker's forms", async () => {
  await tsctl(
    'service create -d -p 1:80 -p 2:80 -p 3:53/udp --host db:10.0.0.9 --generic-resource gpu=1 --generic-resource ssd=1 box:1',
  );
  await tsctl('service update -d --publish-rm published=1,target=80 --publish-rm 53/udp --publish-add 2:80 box');
  await tsctl('service update -d --host-rm db --generic-resource-rm ssd --generic-resource-add gpu=2 box');
  assert.deepEqual(
    spec().ports.map(({ publishedPort }) => publishedPort),
    [2],
  );
  assert.deepEqual(spec().task.container.extraHosts, []);
  assert.deepEqual(
    spec().task.reservations.generic.map(({ kind, count }) => [kind, count]),
    [['gpu', 2]],
  );
  await refuses('service update --generic-resource-add gpu box', /expected kind=count/);
});

test('--resolve-image decides when a tag is looked up again', async () => {
  const deploy = async (policy: string, image: string): Promise<string> => {
    await tsctl(`stack deploy -d --resolve-image=${policy} -c - s`, `services: { a: { image: '${image}' } }`);
    return spec().task.container.image;
  };
  assert.equal(await deploy('changed', 'box:1'), 'box:1@sha256:1');
  digest = 'sha256:2';
  assert.equal(await deploy('changed', 'box:1'), 'box:1@sha256:1');
  assert.equal(await deploy('never', 'box:1'), 'box:1@sha256:1');
  assert.equal(await deploy('always', 'box:1'), 'box:1@sha256:2');
  assert.equal(await deploy('changed', 'box:2'), 'box:2@sha256:2');
  assert.equal(await deploy('never', 'box:1'), 'box:1');
});

test('log flags change the prefix', async () => {
  manager.put('SERVICE', { id: 's1', spec: { name: 'web' } });
  const task = { container: { env: ['A=1', 'B=2'] }, logDriver: { options: { env: 'A' } } };
  manager.put('TASK', { id: 't1', serviceId: 's1', serviceName: 'web', slot: 1, nodeId: 'n1', spec: task });
  const cases = {
    '--no-trunc': 'web.1.t1@h1 |',
    '--no-trunc --no-task-ids': 'web.1@h1 |',
    '--no-resolve': 's1.1@n1 |',
    '--raw --details': 'A=1',
  };
  for (const [flags, prefix] of Object.entries(cases))
    assert.equal(await tsctl(`service logs ${flags} web`), `${prefix} hello`);
  assert.equal(await tsctl('service ps --no-resolve --format {{.Name}}@{{.Node}} web'), 's1.1@n1');
});

test('service logs puts the lines of different tasks in time order', async () => {
  await manager.stop();
  async function* logs() {
    for (const [taskId, atMs] of [
      ['t1', 3],
      ['t2', 1],
      ['t2', 2],
    ] as const)
      yield { taskId, serviceId: 's1', nodeId: 'n1', atMs, stream: 1, line: Buffer.from(`line${atMs}`) };
  }
  manager = await FakeManager.start({ methods: { Logs: logs } });
  manager.put('SERVICE', { id: 's1', spec: { name: 'web' } });
  assert.equal(await tsctl('service logs --raw web'), 'line1\nline2\nline3');
});

test('tasks from before a rejoin show the hostname, unless their node still exists', async () => {
  manager.put('NODE', { id: 'n3', description: { hostname: 'h3', storage: { formerNodeIds: ['former', 'n1'] } } });
  manager.put('SERVICE', { id: 's1', spec: { name: 'web' } });
  for (const [index, nodeId] of ['former', 'n1', 'removed'].entries())
    manager.put('TASK', { serviceId: 's1', serviceName: 'web', slot: index + 1, nodeId });
  assert.equal(await tsctl('service ps --format {{.Node}} web'), 'h3\nh1\nremoved');
});

test('swarm is an alias, and update changes only the given settings', async () => {
  assert.equal(await tsctl('swarm join-token -q worker'), 'TSTKN');
  assert.equal(await tsctl('swarm ca'), 'PEM');
  await tsctl('swarm update --autolock=false --max-snapshots 2 --dispatcher-heartbeat 2s');
  assert.deepEqual(bodyOf('POST /swarm/update'), {
    Raft: { SnapshotInterval: 9, KeepOldSnapshots: 2 },
    EncryptionConfig: { AutoLockManagers: false },
    Dispatcher: { HeartbeatPeriod: 2e9 },
  });
  await refuses('swarm update', /at least one setting/);
  await refuses('swarm update --cert-expiry 0', /greater than 0/);
});

test("--pretty shows a config's content but not a secret's, and rm continues after an error", async () => {
  await tsctl('config create --template-driver golang c -', 'content');
  await tsctl('secret create s -', 'content');
  assert.match(await tsctl('config inspect --pretty c'), /Template driver: +golang.*Data:\ncontent$/s);
  assert.doesNotMatch(await tsctl('secret inspect --pretty s'), /content/);
  const { code, out } = await attempt('config remove missing c');
  assert.deepEqual([code, out, manager.all('CONFIG')], [3, 'c\n', []]);
});

test('network flags reach the API', async () => {
  await tsctl('network create --subnet fd00::/64 --subnet 10.1.0.0/24 --gateway 10.1.0.9 net');
  assert.deepEqual(
    manager.all('NETWORK')[0]?.spec.subnets.map(({ gateway }) => gateway),
    ['', '10.1.0.9'],
  );
  await tsctl('network create --scope local --subnet 10.2.0.0/24 --aux-address router=10.2.0.5 other');
  assert.match(JSON.stringify(bodyOf('POST /networks/create')), /"AuxiliaryAddresses":\{"router":"10.2.0.5"\}/);
  await tsctl('network connect --link db:sql --gw-priority -1 net box');
  assert.partialDeepStrictEqual(bodyOf('POST /networks/net/connect'), {
    EndpointConfig: { Links: ['db:sql'], GwPriority: -1 },
  });
  await refuses('network create --ipv4=false x', /not supported/);
  await refuses('network create --aux-address a=10.0.0.1 x', /on a cluster network is not supported/);
  assert.equal(await tsctl('network rm -f missing net'), 'net');
});
