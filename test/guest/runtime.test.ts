import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInGuest, skip } from './guest.ts';

const files = ['agent/runtime/**/*.test.ts', 'test/guest/inside/*.ts'];

for (const pattern of files) {
  test(`${pattern} passes on cgroup v2 with default sysctls`, { skip }, async ({ signal }) => {
    // A test that hangs fails by name, inside the guest. Only a stall of the guest as a whole counts as a timeout.
    const output = await runInGuest(
      [
        '--test',
        '--test-force-exit',
        '--import=./test/runner/blocking-output.ts',
        '--test-timeout=150000',
        '--test-reporter=spec',
        '--test-concurrency=1',
        pattern,
      ],
      signal,
    );
    assert.match(output, /^ℹ pass [1-9]/m);
  });
}
