import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom } from '../../../proto/base/index.ts';
import { TaskRotation, type Member } from './task-rotation.ts';

type Fails = (taskId: string, request: number) => boolean;

/** A backend with a weighted round robin, whose counters are read every 5 seconds. */
function start(taskIds: readonly string[], requestsPerReading = 50) {
  const rotation = new TaskRotation();
  const servers = taskIds.map((id) => ({ id, weight: 1 }));
  const credits = new Map<string, number>();
  const facts = { isCompared: false, probes: {} as Record<string, Member['probe']>, downId: '' };
  let [nowMs, request] = [0, 0];
  const pick = (): string => {
    const selected = rotation.select(servers);
    const creditOf = (id: string): number => credits.get(id) ?? 0;
    for (const { id, weight } of selected) credits.set(id, creditOf(id) + weight);
    const { id } = selected.reduce((best, one) => (creditOf(one.id) > creditOf(best.id) ? one : best));
    credits.set(id, creditOf(id) - selected.reduce((sum, { weight }) => sum + weight, 0));
    return id;
  };
  const routing = (): string =>
    rotation
      .select(servers)
      .map(({ id, weight }) => id + weight)
      .join();
  /** Returns the share of the requests that failed, and each routing that occurred. */
  const run = (seconds: number, fails: Fails): { share: number; routings: string[] } => {
    const routings = new Set<string>();
    let failed = 0;
    for (let at = 0; at < seconds; at += 5) {
      const counts = new Map(taskIds.map((id) => [id, { requests: 0, errors: 0 }]));
      for (let sent = 0; sent < requestsPerReading; sent += 1) {
        const id = pick();
        const own = counts.get(id) ?? assert.fail();
        const errors = Number(fails(id, request++));
        [own.requests, own.errors, failed] = [own.requests + 1, own.errors + errors, failed + errors];
      }
      const members = [...counts].map(([taskId, own]) => {
        return { taskId, counts: own, probe: facts.probes[taskId] ?? 'passed', isDown: taskId === facts.downId };
      });
      rotation.observe(members, { isCompared: facts.isCompared, nowMs: (nowMs += 5000) });
      routings.add(routing());
    }
    return { share: failed / ((seconds / 5) * requestsPerReading), routings: [...routings] };
  };
  return { rotation, facts, run, routing };
}

test('a replica that fails alone stops getting requests, and returns when it has recovered', () => {
  const { rotation, run, routing } = start(['a', 'b', 'c']);
  run(25, (id) => id === 'a');
  assert.deepEqual([routing(), rotation.isFailing('a')], ['b1,c1', true]);
  const { share, routings } = run(1800, (id) => id === 'a');
  assert.ok(share < 0.01 && !routings.includes('a1,b1,c1'), `${share} ${routings.join(' ')}`);
  run(150, () => false);
  assert.deepEqual([routing(), rotation.isFailing('a')], ['a1,b1,c1', false]);
});

test('a replica that fails a third of its requests is ejected too', () => {
  const random = createRandom(1);
  assert.ok(
    start(['a', 'b'])
      .run(90, (id) => id === 'a' && random() < 1 / 3)
      .routings.includes('b1'),
  );
});

test('a path that fails on all replicas ejects none, even if the round robin sends it to one', () => {
  const random = createRandom(1);
  for (const replicas of [2, 3, 4, 5]) {
    const ids = ['a', 'b', 'c', 'd', 'e'].slice(0, replicas);
    for (const fails of [(_, request) => request % replicas === 0, () => random() < 0.2, () => true] satisfies Fails[])
      for (const routing of start(ids).run(900, fails).routings) assert.equal(routing.split(',').length, replicas);
  }
});

test('the last replica keeps its requests', () => {
  assert.deepEqual(start(['a']).run(60, () => true).routings, ['a1']);
  const { rotation, facts, run, routing } = start(['a', 'b']);
  run(15, (id) => id === 'a');
  assert.deepEqual([routing(), rotation.select([{ id: 'a', weight: 1 }]).length], ['b1', 1]);
  facts.downId = 'b';
  assert.deepEqual(run(60, (id) => id === 'a').routings, ['a1,b1']);
});

test('a replica that alone fails the probe gets no requests until it passes', () => {
  const { facts, run } = start(['a', 'b'], 1);
  const routingsWith = (probes: typeof facts.probes): string[] => {
    facts.probes = probes;
    return run(30, () => false).routings;
  };
  assert.deepEqual(routingsWith({ a: 'failed' }), ['b1']);
  assert.deepEqual(routingsWith({ a: 'failed', b: 'failed' }), ['a1,b1']);
  assert.deepEqual([routingsWith({ a: 'failed' }), routingsWith({})], [['b1'], ['a1,b1']]);
});

test('no task is ejected while an update or a canary is judged by its requests', () => {
  const { facts, run } = start(['a', 'b']);
  facts.isCompared = true;
  assert.deepEqual(run(60, (id) => id === 'a').routings, ['a1,b1']);
});
