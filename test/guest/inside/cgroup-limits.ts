import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeTestHost } from '../../../agent/runtime/testing/test-host.ts';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

test('a container starts and updates with v1 limits dropped and the others in force', async (t) => {
  const host = makeTestHost();
  const runtime = await host.open();
  t.after(() => host.destroy(runtime));
  const v1 = { memorySwappiness: 0, oomKillDisable: true, cpuRealtimePeriodUs: 100_000, cpuRealtimeRuntimeUs: 1000 };
  const limits = { ...v1, memoryBytes: 2 ** 26, nanoCpus: 5e8, pids: 50 };
  const { id } = await runtime.create({ name: '', image: 'busybox', command: ['sleep', '600'], limits });
  const inForce = (): string[] =>
    ['memory.max', 'cpu.max', 'pids.max'].map((name) =>
      readFileSync(join('/sys/fs/cgroup', basename(host.directory), id, name), 'utf8').trim(),
    );
  await runtime.start(id);
  assert.deepEqual(inForce(), ['67108864', '50000 100000', '50']);
  await runtime.update(id, { limits: { ...v1, memoryBytes: 2 ** 27, pids: -1 } });
  assert.deepEqual(inForce(), ['134217728', '50000 100000', 'max']);
  assert.equal(runtime.get(id).config.limits?.memorySwappiness, undefined);
});
