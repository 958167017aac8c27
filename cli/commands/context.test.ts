import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { quoteForShell } from '../../proto/base/text/command-line.ts';
import { encodeCredential } from '../client/credential.ts';
import { parseSshEndpoint } from '../client/endpoint.ts';
import { sshArguments } from '../client/ssh/ssh-arguments.ts';
import { dockerHostWarning, resolveTarget, selectedContext, type TargetFlags } from '../client/target.ts';
import type { Io } from '../base/io.ts';
import { FakeEngine } from '../testing/fake-engine.ts';
import { runTsctl, type Outcome } from '../testing/run-tsctl.ts';

let engine: FakeEngine;
beforeEach(
  async () =>
    (engine = await FakeEngine.start(
      { 'GET /version': { Version: 'far' } },
      { 'POST /tallship/control': (socket) => socket.end().resume() },
    )),
);
afterEach(() => engine.stop());

function tsctl(line: string, env: Record<string, string> = {}, stdin = ''): Promise<Outcome> {
  return runTsctl(line, { env: { HOME: engine.directory, ...env }, stdin });
}

const fileOf = (name: string): string => join(engine.directory, `.config/tallship/contexts/${name}.json`);

test('creates, selects, updates and removes a context', async () => {
  await tsctl('context create prod --docker host=ssh://admin@vm1');
  assert.match((await tsctl('context create prod ssh://vm2')).err, /already exists/);
  await tsctl(`context update prod unix://${engine.socket}`);
  assert.match((await tsctl('--context prod version')).out, /tsagent far/);
  await tsctl('context use prod');
  assert.equal((await tsctl("context ls --format '{{.Name}}{{.Current}}'")).out, 'default\nprod*\n');
  assert.match((await tsctl('context rm prod')).err, /in use/);
  await tsctl('context rm -f prod');
  assert.equal((await tsctl('context show')).out, 'default\n');
  assert.equal((await tsctl('-c prod ps')).code, 3);
});

test('a configuration directory that cannot be written is reported with a remedy', async () => {
  writeFileSync(join(engine.directory, 'file'), '');
  const { code, err } = await tsctl('context create prod ssh://vm1', { HOME: join(engine.directory, 'file') });
  assert.equal(code, 1);
  assert.match(err, /cannot store contexts: ENOTDIR.*file.*; set TALLSHIP_CLIENT_CONFIG/);
});

test('flags override variables, which override the current context', async () => {
  await tsctl('context create prod ssh://vm1');
  await tsctl('context use prod');
  const selected = (env: Io['env'], context?: string): string | undefined =>
    selectedContext({ cwd: '/', env: { HOME: engine.directory, ...env } }, { context });
  assert.equal(selected({}), 'prod');
  assert.equal(selected({ TALLSHIP_MANAGER: 'vm9:2377' }), 'default');
  assert.equal(selected({ TALLSHIP_CONTEXT: 'test' }), 'test');
  assert.equal(selected({ TALLSHIP_HOST: 'ssh://vm2' }), undefined);
  assert.equal(selected({ TALLSHIP_HOST: 'ssh://vm2' }, 'test'), 'test');
});

test('rejects bad input and stores nothing', async () => {
  for (const [line, reason] of Object.entries({
    'context create ../a ssh://vm1': /invalid context name/,
    'context create default ssh://vm1': /reserved/,
    'context create a': /one or more endpoints/,
    'context create a ssh://-v': /invalid endpoint/,
    'context create a ssh://vm1:0': /port/,
    'context create a ssh://admin:pw@vm1': /must not contain a password/,
    'context create a tcp://vm1': /requires a credential/,
    'context create a --credential -': /standard input does not contain a valid credential/,
    '-c a -H unix:///none ps': /conflicting options/,
    'credential create --role admin --expires never ci': /--expires/,
  })) {
    const { code, err } = await tsctl(line);
    assert.match(err, reason);
    assert.equal(code, 2, line);
  }
  assert.equal((await tsctl('context ls -q')).out, 'default\n');
  assert.match((await tsctl('ps', { TALLSHIP_CREDENTIAL: '' })).err, /TALLSHIP_CREDENTIAL does not contain/);
});

test('keeps a credential private, also when its file is damaged', async () => {
  const line = encodeCredential({ name: 'ci', certificate: 'c', key: 'k', root: 'r', endpoints: ['tcp://[::1]'] });
  await tsctl('context create prod --credential -', {}, `\uFEFF${line}\r\n`);
  assert.equal(statSync(fileOf('prod')).mode & 0o777, 0o600);
  assert.deepEqual(JSON.parse((await tsctl('context inspect prod')).out), [
    { name: 'prod', current: false, description: '', endpoints: ['tcp://[::1]:2377'], credential: 'ci' },
  ]);
  writeFileSync(fileOf('prod'), line);
  assert.match((await tsctl('context ls')).out, /prod.json: invalid JSON\n/);
  assert.equal((await tsctl('context rm prod')).code, 0);
});

test('commands that change one host never fail over', async () => {
  const hosts = `-H unix://${engine.directory}/down -H unix://${engine.socket}`;
  assert.match((await tsctl(`${hosts} version`)).out, /tsagent far/);
  for (const line of ['rm web', 'system prune -f', 'cluster leave --force']) {
    assert.match((await tsctl(`${hosts} ${line}`)).err, /does not fail over/);
  }
});

test('warns when DOCKER_HOST points elsewhere', async () => {
  const warning = async (host: string): Promise<string> =>
    (await tsctl('version', { ...engine.env, DOCKER_HOST: host })).err;
  assert.match(await warning('ssh://vm1'), /ignores DOCKER_HOST.*the local host/);
  assert.equal(await warning(`unix://${engine.socket}`), '');
});

test('warns about DOCKER_HOST when a variable selects the target, but not when a flag does', () => {
  const place = (variables: Io['env'], flags: TargetFlags = {}): string | undefined => {
    const io = { cwd: '/', env: { DOCKER_HOST: 'ssh://root@vm1:22/run/tallship/agent.sock', ...variables } };
    return dockerHostWarning(io, resolveTarget(io, flags), flags)?.match(/is using (.*);/)?.[1];
  };
  const credential = encodeCredential({ name: 'ci', certificate: 'c', key: 'k', root: 'r', endpoints: ['tcp://vm2'] });
  assert.equal(place({ TALLSHIP_HOST: 'ssh://vm2' }), 'ssh://vm2');
  assert.equal(place({ TALLSHIP_CREDENTIAL: credential }), 'tcp://vm2:2377');
  assert.equal(place({ TALLSHIP_MANAGER: 'vm2:2377' }), 'vm2:2377');
  assert.equal(place({ TALLSHIP_HOST: 'ssh://admin@vm1' }), undefined);
  assert.equal(place({}, { host: ['ssh://vm2'] }), undefined);
  assert.equal(place({}, { context: 'default' }), undefined);
});

test('passes destinations and words to ssh unchanged', () => {
  const args = sshArguments(parseSshEndpoint('me@corp@[fd00::1]:2222'), ['true']);
  assert.deepEqual(args.slice(-7), ['-l', 'me@corp', '-p', '2222', '--', 'fd00::1', 'true']);
  const word = `it's $HOME; "a" *\n`;
  assert.equal(execFileSync('sh', ['-c', `printf %s ${quoteForShell(word)}`]).toString(), word);
});
