import assert from 'node:assert/strict';
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { joinStreams } from '../../proto/base/streams/join-streams.ts';
import { ContextStore } from '../client/context-store.ts';
import { formatEndpoint, parseEndpoint, parseSshEndpoint } from '../client/endpoint.ts';
import { FakeEngine } from '../testing/fake-engine.ts';
import { FakeManager } from '../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../testing/run-tsctl.ts';
import { withManager } from '../commands/machine/endpoints.ts';
import { Failover } from './context-failover.ts';
import { LoginStore } from './logins.ts';
import { quietIo } from './testing/quiet-io.ts';

interface FakeCluster {
  readonly manager: FakeManager;
  readonly engine: FakeEngine;
}

let ours: FakeCluster;
let theirs: FakeCluster;
let env: Record<string, string>;
const file = (name: string): string => join(ours.manager.directory, name);

/** The agents of `theirs` are too old for `/tallship/cluster`. */
async function startCluster(identity: Record<string, object>): Promise<FakeCluster> {
  const manager = await FakeManager.start();
  const engine = await FakeEngine.start(identity, {
    'POST /tallship/control': (socket) => joinStreams(socket, connect(manager.socket)),
  });
  return { manager, engine };
}

beforeEach(async () => {
  ours = await startCluster({ 'GET /tallship/cluster': { ID: 'ours' } });
  theirs = await startCluster({ 'GET /info': { Swarm: { Cluster: { ID: 'theirs' } } } });
  theirs.manager.put('NODE', { description: { hostname: 'foreign' }, spec: { role: 'MANAGER' } });
  env = { TALLSHIP_CLIENT_CONFIG: file(''), TALLSHIP_CONTEXT: 'prod', PATH: file('') };
  const ssh = `#!/bin/bash
[ "$1" != -G ] || exit 0
echo "$*" >>${file('logins')}
while [ "$1" != -- ]; do shift; done
export TALLSHIP_AGENT_SOCKET=${file('$2.host')}
[ -e $TALLSHIP_AGENT_SOCKET ] || { echo 'No route to host' >&2; exit 255; }
shift 3; exec ${process.execPath} ${join(import.meta.dirname, '../main.ts')} "$@"`;
  writeFileSync(file('ssh'), ssh, { mode: 0o755 });
  new ContextStore(env).save({ name: 'prod', endpoints: ['ssh://admin@h1'], sshOptions: ['-i', 'first-key'] });
  putNode(1, 'MANAGER');
  place('h1', ours);
});
afterEach(() => Promise.all([ours, theirs].flatMap(({ manager, engine }) => [manager.stop(), engine.stop()])));

function putNode(number: number, role: 'MANAGER' | 'WORKER', more = {}): void {
  const [description, status] = [{ hostname: `h${number}` }, { address: `192.0.2.${number}` }];
  ours.manager.put('NODE', { id: `n${number}`, description, status, spec: { role }, ...more });
}

/** Without a cluster, the host is down. */
function place(host: string, cluster?: FakeCluster): void {
  rmSync(file(`${host}.host`), { force: true });
  if (cluster !== undefined) symlinkSync(cluster.engine.socket, file(`${host}.host`));
}

function saveLogin(number: number, destination: string, sshOptions: string[] = []): void {
  const login = { endpoint: parseSshEndpoint(destination), sshOptions };
  new LoginStore(quietIo(env)).save({ ...login, nodeId: `n${number}`, hostname: `h${number}`, context: 'prod' });
}

/** `logins` has the key, user and host of each SSH attempt. */
async function tsctl(line: string): Promise<Outcome & { logins: string[] }> {
  writeFileSync(file('logins'), '');
  const outcome = await runTsctl(line, { env });
  const lines = readFileSync(file('logins'), 'utf8').split('\n').slice(0, -1);
  return { ...outcome, logins: lines.map((one) => one.match(/(?<=(^| )(-i|-l|--) )\S+/g)?.join(' ') ?? '') };
}

test('any cluster command learns of a manager that another client added', async () => {
  await tsctl('secret ls');
  putNode(2, 'MANAGER');
  place('192.0.2.2', ours);
  assert.deepEqual((await tsctl('secret ls')).logins, ['first-key admin h1']);
  place('h1');
  const { code, err, logins } = await tsctl('network create web');
  assert.equal(code, 0, err);
  assert.deepEqual(logins, ['first-key admin h1', 'first-key admin h2', 'first-key admin 192.0.2.2']);
  assert.equal(ours.manager.all('NETWORK').length, 1);
  assert.match((await tsctl('volume prune -f')).err, /does not fail over/);
});

test('a promoted machine is reached with its own login, and a removed one is tried last', async () => {
  putNode(2, 'WORKER');
  saveLogin(1, 'admin@h1', ['-i', 'first-key']);
  saveLogin(2, 'root@second', ['-i', 'second-key']);
  place('second', ours);
  await tsctl('node promote h2');
  place('h1');
  assert.deepEqual((await tsctl('node rm -f h1')).logins, ['first-key admin h1', 'second-key root second']);
  assert.equal(new LoginStore(quietIo(env)).get('n1'), undefined);
  const { out, err, logins } = await tsctl('node ls -q');
  assert.deepEqual([out, err, logins], ['n2\n', '', ['second-key root second']]);
});

test('a login outlasts a cluster that does not list its node, and counts again once the node is listed', async () => {
  putNode(2, 'WORKER');
  saveLogin(2, 'admin@h2', ['-i', 'second-key']);
  const logins = new LoginStore(quietIo(env));
  const saved = logins.get('n2');
  await tsctl('node ls');
  // The manager boots from a disk that is older than the node.
  assert.ok(ours.manager.objects.delete('n2'));
  await tsctl('node ls');
  assert.deepEqual((await tsctl('machine ssh h2 version')).logins, ['second-key admin h2']);
  // Commands that act on all saved logins must not reach a host that may have been removed.
  assert.deepEqual(logins.inContext('prod'), []);
  putNode(2, 'WORKER');
  await tsctl('node ls');
  assert.deepEqual(logins.inContext('prod'), [saved]);
});

test('no command reaches a host that has moved to another cluster, until the context is updated', async () => {
  putNode(2, 'WORKER');
  saveLogin(2, 'h2');
  await tsctl('node ls');
  for (const host of ['h1', 'h2']) place(host, theirs);
  const { code, err } = await tsctl('network create web');
  assert.match(err, /h1: this host is now in another cluster.*\n.*h2: this host is now in another cluster/);
  assert.notEqual(code, 0);
  assert.match((await tsctl('rm web')).err, /now in another cluster/);
  assert.deepEqual([theirs.manager.transactions, theirs.engine.received('DELETE /containers/web')], [[], undefined]);
  await tsctl('context update prod ssh://admin@h1');
  assert.match((await tsctl('node ls')).out, /foreign/);
});

test('a context follows its only host to a new cluster, with a warning', async () => {
  await tsctl('node ls');
  place('h1', theirs);
  const { out, err } = await tsctl('node ls');
  assert.match(out, /foreign/);
  assert.match(err, /warning: the only host of context "prod" is now in another cluster/);
});

/** What the next command would try, after one that listed the nodes. */
function routesAfterListing(url: string): string[] {
  const open = (): Failover => new Failover(quietIo(env), 'prod', { name: 'prod', endpoints: [parseEndpoint(url)] });
  open().learn(url.startsWith('ssh') ? 'ours' : '', ours.manager.all('NODE'));
  return open().routes.map(({ endpoint }) => formatEndpoint(endpoint));
}

test('a tcp:// context follows promotions and demotions', () => {
  putNode(2, 'MANAGER', { manager: { address: '192.0.2.2:4000' } });
  putNode(3, 'MANAGER', { status: { address: '2001:db8::3' } });
  assert.deepEqual(routesAfterListing('tcp://h1'), [
    'tcp://h1:2377',
    'tcp://192.0.2.2:4000',
    'tcp://[2001:db8::3]:2377',
  ]);
  putNode(1, 'WORKER');
  ours.manager.remove('n3');
  assert.deepEqual(routesAfterListing('tcp://h1'), ['tcp://192.0.2.2:4000', 'tcp://h1:2377']);
});

test("learned SSH endpoints keep the first one's domain and port, and no hostname becomes an option", () => {
  putNode(2, 'MANAGER');
  putNode(3, 'MANAGER', { description: { hostname: '-oProxyCommand' } });
  const hosts = ['h1.example.com', '192.0.2.3', 'h2.example.com', '192.0.2.2'];
  assert.deepEqual(
    routesAfterListing('ssh://h1.example.com:22'),
    hosts.map((host) => `ssh://${host}:22`),
  );
});

test('a damaged record is rebuilt, and a large cluster is not listed by every command', () => {
  const wantsNodes = (): boolean => new Failover(quietIo(env), 'prod', { name: 'prod', endpoints: [] }).wantsNodes;
  routesAfterListing('ssh://h1');
  assert.ok(wantsNodes());
  writeFileSync(file('clusters/prod.json'), '{"managers":[1]}');
  for (let number = 2; number <= 101; number += 1) putNode(number, 'WORKER');
  assert.deepEqual(routesAfterListing('ssh://h1'), ['ssh://h1']);
  assert.ok(!wantsNodes());
});

test("adding a manager leaves the context's SSH options alone", () => {
  const login = { endpoint: parseSshEndpoint('h2'), sshOptions: ['-i', 'second-key'] };
  assert.deepEqual(withManager(new ContextStore(env).get('prod'), login).sshOptions, ['-i', 'first-key']);
});
