import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createLog, systemClock } from '../../../proto/base/index.ts';
import { uptimeMs, writeDeadline } from '../../runtime/index.ts';
import { Fence } from './fence.ts';

for (const [name, remainingMs, hasLapsed] of [
  ['a renewal after the deadline does not hide why the container was killed', -100, true],
  ['a lease that is renewed in time explains no kill', 60_000, false],
] as const) {
  test(name, async (t) => {
    const runDirectory = mkdtempSync(join(tmpdir(), 'ts-fence-'));
    t.after(() => rmSync(runDirectory, { recursive: true }));
    const leader = { renewLease: async () => ({ durationMs: 600_000, refusal: '' }) };
    const fence = new Fence('t', {
      runDirectory,
      leader: () => leader,
      managerClients: () => [],
      renewalPort: { requestRenewal: () => assert.fail() },
      clock: systemClock,
      log: createLog({ component: 'test' }),
    });
    writeDeadline(fence.leaseFile, uptimeMs() + remainingMs);
    await fence.hold(assert.fail);
    fence.leave();
    assert.ok(fence.remainingMs > 60_000);
    assert.deepEqual(
      [137, 143, 1, 0].map((code) => fence.explains(code)),
      [hasLapsed, false, false, false],
    );
  });
}
