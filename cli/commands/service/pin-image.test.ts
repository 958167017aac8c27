import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { TaskSpec } from '../../../proto/gen/tallship/v1/TaskSpec.ts';
import { dockerHub } from '../../../proto/model/images/registry.ts';
import { FakeEngine } from '../../testing/fake-engine.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl } from '../../testing/run-tsctl.ts';
import { serveTunnel } from '../../testing/serve-tunnel.ts';

const digest = `sha256:${'a'.repeat(64)}`;
const [amd64, arm] = ['amd64', 'arm'].map((architecture) => ({ os: 'linux', architecture }));
let engine: FakeEngine;
let manager: FakeManager;

before(async () => {
  manager = await FakeManager.start();
  engine = await FakeEngine.start({
    'GET /distribution/web:1/json': { Descriptor: { digest }, Platforms: [amd64, arm, { ...arm, variant: 'v6' }] },
    'GET /distribution/web:2/json': { Descriptor: { digest }, Platforms: [amd64] },
    'GET /distribution/built/json': { Descriptor: { digest } },
    'GET /images/built/json': { RepoDigests: [] },
    'GET /info': { IndexServerAddress: dockerHub.credentialsKey },
    'POST /auth': { Status: 'Login Succeeded' },
  });
});
after(() => Promise.all([engine.stop(), manager.stop()]));

async function tsctl(line: string): Promise<void> {
  const env = { ...manager.env, TALLSHIP_AGENT_SOCKET: engine.socket, DOCKER_CONFIG: engine.directory };
  const { code, err } = await runTsctl(line, { env });
  assert.equal(code, 0, err);
}

function taskOf(name: string): TaskSpec {
  return manager.all('SERVICE').find(({ spec }) => spec.name === name)?.spec.task ?? assert.fail(name);
}

function loginOf(name: string): Record<string, string> {
  return JSON.parse(Buffer.from(taskOf(name).container.registryAuth, 'base64url').toString() || '{}');
}

test("a service gets its image's digest and platforms", async () => {
  await tsctl('service create -d web:1');
  assert.equal(taskOf('web').container.image, `web:1@${digest}`);
  assert.deepEqual(taskOf('web').placement.platforms, [amd64, arm]);
  await tsctl('service update -d --image web:2 web');
  assert.deepEqual(taskOf('web').placement.platforms, [amd64]);
});

test('a locally built image is not replaced by a public one of the same name', async () => {
  await tsctl('service create -d built');
  assert.equal(taskOf('built').container.image, 'built');
});

test('the pull policy decides whether a stack pins the digest', async () => {
  const policies = ['always', 'never', 'daily'];
  const services = Object.fromEntries(policies.map((policy) => [policy, { image: 'web:1', pull_policy: policy }]));
  const file = join(engine.directory, 'compose.yaml');
  writeFileSync(file, JSON.stringify({ services }));
  await tsctl(`stack deploy -d -c ${file} p`);
  assert.deepEqual(
    policies.map((policy) => taskOf(`p_${policy}`).container.image),
    [`web:1@${digest}`, 'web:1', 'web:1'],
  );
});

test('--with-registry-auth sends the login of each registry, if there is one', async () => {
  const file = join(engine.directory, 'config.json');
  writeFileSync(file, JSON.stringify({ auths: { 'token.example': { identitytoken: 'refresh' } } }));
  await tsctl('login -u me -p secret');
  assert.deepEqual(JSON.parse(readFileSync(file, 'utf8')).auths[dockerHub.credentialsKey], { auth: btoa('me:secret') });
  for (const image of ['me/short', 'docker.io/me/long', 'token.example/token', 'docker.internal/open']) {
    await tsctl(`service create -d --with-registry-auth ${image}`);
  }
  for (const name of ['short', 'long']) assert.equal(loginOf(name)['password'], 'secret');
  assert.equal(loginOf('token')['identitytoken'], 'refresh');
  assert.deepEqual(loginOf('open'), {});
});

test('a missing credential helper does not stop a deployment, but fails a login', async () => {
  writeFileSync(join(manager.directory, 'config.json'), JSON.stringify({ credsStore: 'absent' }));
  writeFileSync(join(manager.directory, 'compose.yaml'), 'services: { a: { image: "web:1" }, b: { image: "web:2" } }');
  const env = { ...manager.env, TALLSHIP_AGENT_SOCKET: engine.socket, DOCKER_CONFIG: manager.directory };
  const { code, err } = await runTsctl('stack deploy --detach -c compose.yaml shop', { env, cwd: manager.directory });
  assert.equal(code, 0, err);
  assert.equal(err.match(/warning: the credential helper docker-credential-absent cannot be run/g)?.length, 1, err);
  assert.deepEqual([loginOf('shop_a'), loginOf('shop_b')], [{}, {}]);
  const login = await runTsctl('login -u me --password-stdin registry.example.com', { env, stdin: 'secret' });
  assert.match(login.err, /tsctl: the credential helper docker-credential-absent cannot be run/);
  assert.equal(login.code, 1);
});

for (const [what, id, state, count] of [
  ['lacks it', '', 'READY', 1],
  ['has another version', 'old', 'READY', 1],
  ['is down', 'new', 'DOWN', 1],
  ['has it too', 'new', 'READY', 0],
] as const)
  test(`services that share a local image cause ${count} warning if the other node ${what}`, async (t) => {
    const route = 'GET /images/built/json';
    const n1 = await FakeEngine.start({ [route]: { Id: 'new', RepoDigests: [] }, 'GET /info': { Name: 'h1' } });
    const n2 = await FakeEngine.start(id === '' ? {} : { [route]: { Id: id, RepoDigests: [] } });
    const own = await FakeManager.start({ onTunnel: (stream) => serveTunnel(stream, { n1, n2 }) });
    t.after(() => Promise.all([own.stop(), n1.stop(), n2.stop()]));
    own.put('NODE', { id: 'n1', status: { state: 'READY' } });
    own.put('NODE', { id: 'n2', status: { state } });
    writeFileSync(join(own.directory, 'local.yaml'), 'services: { a: { image: built }, b: { image: built } }');
    const env = { ...own.env, TALLSHIP_AGENT_SOCKET: n1.socket, DOCKER_CONFIG: n1.directory };
    const { code, err } = await runTsctl('stack deploy --detach -c local.yaml local', { env, cwd: own.directory });
    const warnings = err.match(/warning: image built .* on h1, .* push it to a registry/g) ?? [];
    assert.deepEqual([code, warnings.length], [0, count], err);
  });
