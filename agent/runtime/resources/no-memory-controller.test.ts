import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { hostFacts } from '../../host/index.ts';
import { StatsSampler } from '../../telemetry/stats-sampler.ts';
import { makeTestHost } from '../testing/test-host.ts';

const hierarchy = '/sys/fs/cgroup/memory';

if (inOwnMounts(import.meta.filename)) {
  const skip = hostFacts().cgroupMode === 'v2' && 'SKIPPED: only cgroup v1 lets a mount hide one controller';

  test(
    'without the memory controller, a container with a reservation runs and reports its CPU',
    { skip },
    async (t) => {
      execFileSync('mount', ['-t', 'tmpfs', 'none', hierarchy]);
      const host = makeTestHost();
      const runtime = await host.open();
      t.after(async () => {
        execFileSync('umount', [hierarchy]);
        await host.destroy(runtime);
      });
      const limits = { memoryReservationBytes: 32 << 20, pids: 50 };
      const { id } = await runtime.create({ name: 'web', image: 'busybox', command: ['sleep', '1000'], limits });
      await runtime.start(id);
      const [stats] = new StatsSampler(runtime).sample().containers;
      assert.deepEqual([stats?.name, stats?.memoryBytes, (stats?.cpuCores ?? 0) > 0], ['web', 0, true]);
      assert.deepEqual(runtime.get(id).config.limits, { pids: 50, ulimits: [] });
    },
  );
}
