import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ProbeResult, ProbeTarget } from '../../../proto/model/index.ts';
import { observationOf } from '../model.ts';
import { Schedule } from '../schedule.ts';
import { FakeAgents, fakeHost } from '../testing/fake-agents.ts';
import { noWorkloads } from '../workloads.ts';
import { checkPublishedPorts } from './published-ports.ts';

/** Checks ports 1 to `count`, which have three backends each. */
async function check(
  t: TestContext,
  count: number,
  answer: (target: ProbeTarget) => Partial<ProbeResult>,
  messages: string[] = [],
): Promise<{ summary: string; requests: number }> {
  const host = fakeHost('a');
  const port = { protocol: 'tcp', hostIp: '', targets: ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80'] };
  const publishedPorts = Array.from({ length: count }, (_, index) => ({ ...port, port: index + 1 }));
  const agents = new FakeAgents([{ ...host, seen: { ...(observationOf(host) ?? assert.fail()), publishedPorts } }]);
  const { mock } = t.mock.method(agents, 'probeAll', async (_: unknown, targets: readonly ProbeTarget[]) =>
    targets.map((target) => ({ outcome: 'answered', tookMs: 1, localPort: 1, ...answer(target) })),
  );
  const context = { agents, schedule: new Schedule(), workloads: noWorkloads, hosts: ['a'] };
  const { summary, findings } = await checkPublishedPorts(context);
  messages.push(...findings.map(({ message }) => message));
  return { summary: summary.replace(/ accept.*/, ''), requests: mock.callCount() };
}

test('one request makes all connections to a node, unless its agent is older', async (t) => {
  assert.deepEqual(await check(t, 2, ({ connections = 1 }) => ({ connections })), { summary: '2 of 2', requests: 1 });
  assert.deepEqual(await check(t, 2, () => ({})), { summary: '2 of 2', requests: 17 });
});

test('a refusal in a range is a fault only if the port has had a lasting listener', async (t) => {
  const host = fakeHost('a', 'app');
  const publishedPorts = [8080, 8081, 8082].map((port) => ({
    protocol: 'tcp',
    hostIp: '',
    port,
    targets: [`172.17.0.2:${port}`],
  }));
  const agents = new FakeAgents([{ ...host, seen: { ...(observationOf(host) ?? assert.fail()), publishedPorts } }]);
  t.mock.method(agents, 'probeAll', async (_: unknown, targets: readonly ProbeTarget[]) =>
    targets.map(({ port }) => ({ outcome: port === 8080 ? 'answered' : 'refused', tookMs: 1, localPort: 1 })),
  );
  const findingsWith = async (lastingPorts: number[]): Promise<string> => {
    t.mock.method(agents, 'listening', async () => ({ listeners: [{ port: 8080, loopback: false }], lastingPorts }));
    const { findings } = await checkPublishedPorts({
      agents,
      schedule: new Schedule(),
      workloads: noWorkloads,
      hosts: ['a'],
    });
    return findings.map(({ level, message }) => `${level}: ${message}`).join('\n');
  };
  assert.match(await findingsWith([8080]), /^(untested: .*\n)*untested: .* opened on demand: 8081-8082\/tcp$/);
  assert.match(await findingsWith([8080, 8081, 8082]), /^problem: port 8081 on a: .*\nproblem: port 8082 on a: /);
});

test('a port that is too many to trace is not said to fail between hosts if it refuses its own host', async (t) => {
  const messages: string[] = [];
  t.mock.method(FakeAgents.prototype, 'probe', async () => ({ outcome: 'refused', tookMs: 1, localPort: 1 }));
  await check(t, 10, () => ({ outcome: 'refused' }), messages);
  assert.match(messages.at(-1) ?? '', /^port 10 on a refuses even a itself/);
});

test('ports that were late once are no fault, also if they are too many to trace', async (t) => {
  let late = 10;
  assert.equal((await check(t, 10, () => (late-- > 0 ? { outcome: 'silent' } : {}))).summary, '10 of 10');
  assert.equal((await check(t, 10, () => ({ outcome: 'silent' }))).summary, '0 of 10');
});
