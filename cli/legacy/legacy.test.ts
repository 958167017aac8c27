import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { connect } from '../../proto/rpc/client.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { FakeEngine } from '../testing/fake-engine.ts';
import { FakeManager } from '../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../testing/run-tsctl.ts';
import { serveTunnel } from '../testing/serve-tunnel.ts';
import { isLeaderless, isUnexplained } from './reasons.ts';

let manager: FakeManager;
let engine: FakeEngine;
const tsctl = (line: string, env = manager.env): Promise<Outcome> => runTsctl(line, { env, cwd: manager.directory });

beforeEach(async () => {
  engine = await FakeEngine.start({ 'GET /_ping': {}, 'POST /containers/web/stop': {} });
  manager = await FakeManager.start({ onTunnel: (stream) => serveTunnel(stream, { h1: engine, n1: engine }) });
});
afterEach(() => Promise.all([manager.stop(), engine.stop()]));

/** A cluster whose only node, h1, has this version. */
function useVersion(version: 1 | 2 | 3): void {
  const description = { hostname: 'h1', capabilities: [version === 1 ? 'overlay' : `format-${version}`] };
  manager.put('NODE', { id: 'n1', description, spec: { role: 'MANAGER' }, status: { state: 'READY' } });
  manager.put('CLUSTER', { id: 'c1', ...(version === 3 && { formatVersion: 3 }) });
}

function refuseOnce(method: string, error: AppError): void {
  manager.behaviour.beforeCall = (called) => {
    if (called !== method) return;
    delete manager.behaviour.beforeCall;
    throw error;
  };
}

const paths = (): string[] => engine.requests.map(({ path }) => path);

test('only an old manager is blamed for a missing method', async () => {
  useVersion(1);
  assert.match((await tsctl('credential ls')).err, /does not support credentials; upgrade it/);
  useVersion(2);
  assert.equal((await tsctl('credential ls')).err, 'tsctl: unknown method\n');
});

test("a backup's 404 asks for an upgrade only on a version 1 node", async () => {
  useVersion(1);
  assert.match((await tsctl('volume backup --node h1 -o db.tar db')).err, /too old for `volume backup`/);
  useVersion(2);
  assert.equal((await tsctl('volume backup --node h1 -o db.tar db')).code, 3);
  assert.match((await tsctl('volume backup -o db.tar db', engine.env)).err, /too old for `volume backup`/);
});

test('a request that changes a node is repeated only if the reason shows that it did not arrive', async () => {
  useVersion(3);
  refuseOnce('Tunnel', new AppError('unavailable', 'the stream broke'));
  assert.equal((await tsctl('stop --node h1 web')).code, 1);
  refuseOnce('Tunnel', new AppError('nodeDisconnected', 'any text'));
  assert.equal((await tsctl('stop --node h1 web')).code, 0);
  assert.deepEqual(paths(), ['/containers/web/stop']);
});

test('a manager that sends no reasons is waited for with pings', async () => {
  useVersion(2);
  refuseOnce('Tunnel', new AppError('unavailable', 'any text'));
  assert.equal((await tsctl('stop --node h1 web')).code, 0);
  assert.deepEqual(paths(), ['/_ping', '/containers/web/stop']);
});

test('an error without a reason means lost quorum only if a manager sent it and cannot read either', async (t) => {
  const api = connect('Control', { address: `unix:${manager.socket}` });
  const absent = connect('Control', { address: `unix:${manager.socket}.absent` });
  t.after(() => [api, absent].forEach((client) => client.close()));
  assert.equal(await absent.list({ kind: 'NODE' }).catch(isUnexplained), false);
  manager.behaviour.beforeCall = () => {
    throw new AppError('unavailable', 'any text');
  };
  const error: unknown = await api.list({ kind: 'NODE' }).catch((thrown: unknown) => thrown);
  assert.equal(await isLeaderless({ api }, error), true);
  delete manager.behaviour.beforeCall;
  assert.equal(await isLeaderless({ api }, error), false);
});

test("a failed SSH login is explained by the remote tsctl's exit code", async () => {
  const logIn = async (exitCode: number): Promise<string> => {
    const ssh = `#!/bin/sh\necho 'tsctl: any text' >&2\nexit ${exitCode}\n`;
    writeFileSync(join(manager.directory, 'ssh'), ssh, { mode: 0o755 });
    return (await tsctl('-H ssh://h1 ps', { PATH: manager.directory })).err;
  };
  assert.match(await logIn(2), /does not support SSH access; upgrade it/);
  assert.match(await logIn(1), /any text/);
});
