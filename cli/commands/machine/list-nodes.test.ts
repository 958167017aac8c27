import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { AppError, serve, type Implementation } from '../../../proto/rpc/index.ts';
import { runTsctl, type TsctlOptions } from '../../testing/run-tsctl.ts';

async function startWithoutQuorum(t: TestContext): Promise<TsctlOptions> {
  const cwd = await mkdtemp(join(tmpdir(), 'ts-cli-'));
  const socket = join(cwd, 'manager.sock');
  const nodes = ['m1', 'm2', 'w1'].map((id) => ({
    id,
    description: { hostname: id },
    status: { state: 'READY' },
    spec: { role: id === 'w1' ? 'WORKER' : 'MANAGER' },
  }));
  const problems = [{ kind: 'quorum-lost', title: 'no answer from m2', nodeIds: ['m2'] }];
  const unsupported = (): Promise<never> => Promise.reject(new AppError('unsupported', 'not in this test'));
  const only = (methods: Record<string, () => Promise<object>>): object =>
    new Proxy(methods, { get: (_, name) => methods[String(name)] ?? unsupported });
  const services = {
    Control: only({ List: () => Promise.reject(new AppError('unavailable', 'no leader')) }),
    Notifications: only({ ListProblems: async () => ({ problems }) }),
    Telemetry: only({ GetTopology: async () => ({ nodes }) }),
  } as unknown as { Control: Implementation<'Control'> };
  const server = await serve({ address: `unix:${socket}`, services, onError: () => undefined });
  t.after(() => server.stop(100).then(() => rm(cwd, { recursive: true })));
  const sockets = { TALLSHIP_MANAGER_SOCKET: socket, TALLSHIP_AGENT_SOCKET: join(cwd, 'agent.sock') };
  return { env: { ...sockets, TALLSHIP_CLIENT_CONFIG: cwd, PATH: cwd }, cwd };
}

test('without a quorum, doctor does not wait for a leader, and goes on to the hosts', async (t) => {
  const { code, out } = await runTsctl('doctor vm1', await startWithoutQuorum(t));
  assert.match(out, /^- +cluster +error +no answer from m2; see `tsctl status`\nvm1 +ssh +error/m);
  assert.equal(code, 1);
});

test('without a quorum, machine ls does not wait for a leader, and names the hosts that status names', async (t) => {
  const options = await startWithoutQuorum(t);
  const { code, out, err } = await runTsctl('machine ls', options);
  assert.match(out, /^m1 +Answering +manager.*\nm2 +No contact +manager.*\nw1 +Unknown +worker/m);
  assert.deepEqual([code, err.trim()], [4, 'tsctl: no answer from m2; see `tsctl status`']);
  const rows = JSON.parse((await runTsctl('machine ls -o json', options)).out) as Record<string, string>[];
  assert.deepEqual(
    rows.map(({ status, contact }) => `${status}/${contact}`),
    ['Unknown/answering', 'Unknown/no contact', 'Unknown/undefined'],
  );
});
