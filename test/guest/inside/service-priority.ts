import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

test("a lab's agent gets the cgroup, CPU weight, memory protection and OOM score of tsagent.service", () => {
  const files = ['cpu.weight', 'memory.min', 'memory.low'].map((name) => `/sys/fs/cgroup/tsagent.service/${name}`);
  const command = ['cat', '/proc/self/cgroup', '/proc/self/oom_score_adj', ...files];
  const lines = execFileSync('deploy/lab/as-service', command, { encoding: 'utf8' }).trim().split('\n');
  assert.deepEqual(lines, ['0::/tsagent.service', '-500', '1000', String(256 << 20), String(512 << 20)]);
});
