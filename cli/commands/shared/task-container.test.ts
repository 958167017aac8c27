import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { FakeEngine, frame } from '../../testing/fake-engine.ts';
import { FakeManager } from '../../testing/fake-manager.ts';
import { runTsctl, type Outcome } from '../../testing/run-tsctl.ts';
import { serveTunnel } from '../../testing/serve-tunnel.ts';

const [near, far, absent] = ['a'.repeat(12), 'b'.repeat(12), 'c'.repeat(12)];
let manager: FakeManager;
let local: FakeEngine;
let remote: FakeEngine;

const tsctl = (line: string): Promise<Outcome> =>
  runTsctl(line, { env: { ...manager.env, TALLSHIP_AGENT_SOCKET: local.socket } });

function engineWith(id: string): Promise<FakeEngine> {
  return FakeEngine.start(
    {
      [`GET /containers/${id}/json`]: { Id: id },
      [`GET /containers/${id}/logs`]: (_, response) => response.end(id),
      [`GET /containers/${id}/archive`]: (_, response) => response.end(id),
      [`POST /containers/${id}/exec`]: { Id: 'e' },
      'GET /exec/e/json': { ExitCode: 0 },
    },
    { 'POST /exec/e/start': (socket) => socket.end(frame(1, id)) },
  );
}

function linesFor(id: string): string[] {
  const inspect = `inspect -f '{{.Id}}' ${id}`;
  const typed = `inspect --type container -f '{{.Id}}' ${id}`;
  return [inspect, typed, `container ${inspect}`, `logs ${id}`, `exec ${id} hostname`, `cp ${id}:/file -`];
}

before(async () => {
  [local, remote] = await Promise.all([engineWith(near), engineWith(far)]);
  manager = await FakeManager.start({ onTunnel: (stream) => serveTunnel(stream, { n1: local, n2: remote }) });
  manager.put('TASK', { nodeId: 'n2', status: { containerId: far.padEnd(64, '0') } });
});
after(() => Promise.all([manager.stop(), local.stop(), remote.stop()]));

it("finds a task's container on another node by its ID", async () => {
  for (const line of linesFor(far)) {
    const { code, out, err } = await tsctl(line);
    assert.deepEqual([code, out.trim(), err], [0, far, ''], line);
  }
});

it('does not ask the managers about a local container', async (t) => {
  let calls = 0;
  manager.behaviour.beforeCall = () => void (calls += 1);
  t.after(() => delete manager.behaviour.beforeCall);
  for (const line of linesFor(near)) assert.equal((await tsctl(line)).out.trim(), near, line);
  assert.equal(calls, 0);
});

it('finds no container that no task has, or that is not on the node given with --node', async () => {
  for (const line of [...linesFor(absent), `--node n1 logs ${far}`]) assert.equal((await tsctl(line)).code, 3, line);
});
