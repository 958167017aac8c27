import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { MountInput } from '../../proto/gen/tallship/v1/Mount.ts';
import type { NodeStatsInput } from '../../proto/gen/tallship/v1/NodeStats.ts';
import { logsRemedy } from '../../proto/model/health/task-advice.ts';
import { stackLabel } from '../../proto/model/stacks/stack.ts';
import { startWithNodes } from '../notifications/testing/nodes.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import type { Check } from './check.ts';
import { withCauses } from './checks/causes.ts';
import { diskLow, poolLow } from './checks/nodes.ts';
import type { Facts } from './facts/index.ts';
import { ProblemList } from './problem-list.ts';
import { bindFilling, poolFilling } from './risks/space.ts';
import { emptyFacts } from './testing/facts.ts';

/** The mount of each stack's only service. All of them run on node `a`, except for `elsewhere`. */
const mounts: Record<string, MountInput> = {
  bind: { type: 'BIND', source: '/srv/pg' },
  neighbour: { type: 'BIND', source: '/srv/{{.Node.Hostname}}/' },
  reader: { type: 'BIND', source: '/srv/pg', readOnly: true },
  otherDisk: { type: 'BIND', source: '/media/films' },
  elsewhere: { type: 'BIND', source: '/srv/pg' },
  volume: { type: 'VOLUME', source: 'plain' },
  replicated: { type: 'VOLUME', source: 'copied' },
};
const stacks = Object.keys(mounts);

const failing = withCauses(
  {
    kind: 'domain-failing',
    subjects: () => stacks,
    affected: () => [],
    judge: (_, id) => ({
      state: 'failing',
      description: { object: id, title: id, cause: '', remedy: logsRemedy(id), logSource: id, serviceIds: [id] },
    }),
  },
  emptyFacts(),
);

/** Returns the stacks that see the disk's entry, and the stacks whose failure is listed under it. */
async function stacksOf(
  t: TestContext,
  createCheck: (facts: Facts) => Check,
  stats: NodeStatsInput,
  nowMs = 0,
): Promise<string[][]> {
  const facts = emptyFacts();
  const check = createCheck(facts);
  const { store } = await startWithNodes(t);
  await store.update((tx) => {
    const pressure = check.kind.endsWith('-low') && { diskPressure: 'low', poolPressure: 'low' };
    tx.put('NODE', { id: 'a', description: { hostname: 'a', ...pressure }, status: { state: 'READY' } });
    tx.put('REPLICATION', { id: 'copied' });
    for (const [id, mount] of Object.entries(mounts)) {
      const task = { container: { mounts: [{ ...mount, target: '/data' }] } };
      const nodeId = id === 'elsewhere' ? 'b' : 'a';
      tx.create('SERVICE', { id, spec: { name: id, labels: { [stackLabel]: id }, task } });
      tx.create('TASK', {
        id,
        serviceId: id,
        nodeId,
        spec: task,
        desiredState: 'RUNNING',
        status: { state: 'RUNNING' },
      });
    }
  });
  const [view, list, id] = [store.view(), new ProblemList(), `${check.kind}/a`];
  const record = (one: Check, subject: string, atMs: number): void => {
    const verdict = one.judge(view, subject, { nowMs: atMs, isOpen: false });
    list.record(view, { id: `${one.kind}/${subject}`, check: one, verdict }, atMs);
  };
  for (const stack of stacks) record(failing, stack, 0);
  facts.addStats(view, decode('NodeReport', encode('NodeReport', { nodeId: 'a', stats })), nowMs);
  record(check, 'a', nowMs);
  const entriesOf = (stack: string) => {
    const { problems, risks } = list.list(view, [check, failing], { stack, nowMs });
    return [...problems, ...risks];
  };
  return [
    stacks.filter((stack) => entriesOf(stack).some((entry) => entry.id === id)),
    entriesOf('').flatMap(({ object, causedBy }) => (causedBy === id ? object : [])),
  ];
}

test('the disk of a bind mount concerns the stacks that write to it, and explains their failures once it is full', async (t) => {
  const stats = { bindPath: '/srv/pg', otherBinds: { paths: ['/srv/a'] }, bindBytes: 100, bindTotalBytes: 100 };
  const writers = ['bind', 'neighbour'];
  assert.deepEqual(await stacksOf(t, bindFilling, stats), [writers, writers]);
  assert.deepEqual(await stacksOf(t, bindFilling, { ...stats, bindBytes: 90 }), [writers, []]);
  assert.deepEqual(await stacksOf(t, bindFilling, stats, 120_000), [writers, []], 'the failures are older');
});

test('the pool concerns only the stacks with a replicated volume', async (t) => {
  const stats = { poolBytes: 100, poolTotalBytes: 100 };
  assert.deepEqual(await stacksOf(t, poolLow, stats), [['replicated'], ['replicated']]);
  assert.deepEqual(await stacksOf(t, poolFilling, { ...stats, poolBytes: 90 }), [['replicated'], []]);
});

test("a node's own disk concerns every stack on the node", async (t) => {
  const local = stacks.filter((stack) => stack !== 'elsewhere');
  assert.deepEqual(await stacksOf(t, diskLow, { diskBytes: 100, diskTotalBytes: 100 }), [local, local]);
  assert.deepEqual(await stacksOf(t, diskLow, { diskBytes: 96, diskTotalBytes: 100 }), [local, []]);
});
