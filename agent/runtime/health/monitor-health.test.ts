import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../../proto/base/index.ts';
import type { ContainerConfig } from '../config.ts';
import { ContainerEntry } from '../container-entry.ts';
import type { Context } from '../context.ts';
import { blankContainer } from '../lifecycle/create.ts';
import { Events } from '../events.ts';
import { Execs } from '../processes/execs.ts';
import { monitorHealth } from './monitor-health.ts';

function runningEntry(config: ContainerConfig): ContainerEntry {
  const names = { id: 'a', name: 'web', imageId: '', path: '', args: [], createdAt: '' };
  return new ContainerEntry({
    ...blankContainer,
    ...names,
    config,
    status: 'running',
    startedAt: new Date(0).toISOString(),
  });
}

test('health checks follow the interval, skip a paused container, and end with the signal', async () => {
  const clock = new VirtualClock(0);
  const config = { name: 'web', image: 'web', healthcheck: { test: ['CMD', 'check'], intervalMs: 1000, retries: 2 } };
  const entry = runningEntry(config);
  const events = new Events(clock);
  const seen: string[] = [];
  events.subscribe(({ action, timeMs }) => seen.push(`${timeMs} ${action}`));
  let probes = 0;
  const execs = { collect: async () => ({ exitCode: probes++ === 0 ? 0 : 1, output: '' }) };
  const stop = new AbortController();
  const monitoring = monitorHealth({ clock, events }, execs, entry, stop.signal);
  await clock.advance(2500);
  entry.change({ status: 'paused' });
  await clock.advance(2000);
  entry.change({ status: 'running' });
  await clock.advance(1000);
  stop.abort();
  await monitoring;
  await clock.advance(10_000);
  assert.deepEqual(seen, ['1000 health_status: healthy', '5000 health_status: unhealthy']);
  assert.equal(probes, 3);
});

/** Runs a check with early probes for an hour. It passes from `passesAtMs` on. */
async function probeEarly(passesAtMs: number): Promise<{ probesAtMs: number[]; seen: string[] }> {
  const clock = new VirtualClock(0);
  const healthcheck = { test: ['CMD', 'check'], intervalMs: 900_000, retries: 2 };
  const config = { name: 'web', image: 'web', healthcheck, probesEarly: true };
  const entry = runningEntry(config);
  const events = new Events(clock);
  const [probesAtMs, seen]: [number[], string[]] = [[], []];
  events.subscribe(({ action, timeMs }) => seen.push(`${timeMs} ${action}`));
  const collect = async () => {
    probesAtMs.push(clock.now());
    return { exitCode: clock.now() >= passesAtMs ? 0 : 1, output: '' };
  };
  const stop = new AbortController();
  const monitoring = monitorHealth({ clock, events }, { collect }, entry, stop.signal);
  await clock.advance(3_600_000);
  stop.abort();
  await monitoring;
  return { probesAtMs, seen };
}

test('early probes find a start long before the interval, and end with the first success', async () => {
  const { probesAtMs, seen } = await probeEarly(2500);
  assert.deepEqual(seen, ['3000 health_status: healthy']);
  assert.deepEqual(probesAtMs, [250, 1000, 2000, 3000, 903_000, 1_803_000, 2_703_000]);
});

test('early failures neither count toward the retries nor postpone the regular probes', async () => {
  const { probesAtMs, seen } = await probeEarly(Infinity);
  assert.deepEqual(seen, ['1800000 health_status: unhealthy']);
  assert.ok(probesAtMs.length < 40, `${probesAtMs.length} probes`);
});

for (const [fault, user, before, after, output] of [
  ['its host has no conmon', '', 'healthy', 'healthy', /conmon/],
  ['its host has no conmon', '', 'starting', 'unhealthy', /conmon/],
  ['it has lost its user', 'deleted-user', 'healthy', 'unhealthy', /deleted-user/],
] as const)
  test(`a ${before} container whose check cannot start because ${fault} ends up ${after}`, async (t) => {
    const bundle = await mkdtemp(join(tmpdir(), 'ts-health-'));
    t.after(() => rm(bundle, { recursive: true }));
    const clock = new VirtualClock(0);
    const entry = runningEntry({
      name: 'web',
      image: 'web',
      user,
      healthcheck: { test: ['CMD', 'check'], retries: 1 },
    });
    entry.change({ pid: process.pid, health: { status: before, failingStreak: 0, log: [] } });
    const tools = { conmon: join(bundle, 'missing-conmon'), runtime: 'crun', runtimeArgs: [] };
    const context = { clock, tools, events: new Events(clock), paths: { bundle: () => bundle } } as unknown as Context;
    const execs = new Execs(context);
    const collect = t.mock.method(execs, 'collect');
    const stop = new AbortController();
    const monitoring = monitorHealth(context, execs, entry, stop.signal);
    for (let second = 0; second < 100; second += 1) {
      await clock.advance(1000);
      await Promise.allSettled(collect.mock.calls.map(async ({ result }) => result));
    }
    stop.abort();
    await monitoring;
    const { status, log } = entry.container.health ?? assert.fail();
    assert.equal(status, after);
    assert.match(log.at(-1)?.output ?? '', output);
  });
