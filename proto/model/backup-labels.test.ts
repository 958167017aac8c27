import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { backupLabelsOf } from './backup-labels.ts';

test('a dump is a JSON array of arguments, or a shell command whose pipeline fails as a whole', () => {
  const commandOf = (text: string): readonly string[] => backupLabelsOf({ 'tallship.backup.dump': text }).dump ?? [];
  const statusOf = ([program = '', ...args]: readonly string[]): number | null => spawnSync(program, args).status;
  assert.deepEqual(commandOf('["dump", "$A b"]'), ['dump', '$A b']);
  assert.equal(statusOf(commandOf('[ -d / ] && echo rows | cat')), 0);
  assert.equal(statusOf(commandOf('(exit 7) | cat')), 7);
});

test('bad labels are named', () => {
  for (const [name, value, problem] of [
    ['', 'no', /must be "true" or "false"/],
    ['.dump', 'pg_dump', /must be set together/],
    ['.restore', '["psql", 1]', /JSON array/],
    ['.freeze-timeout', '11m', /at most 10m/],
    ['.dump-timeout', 'soon', /at most 48h/],
    ['.dumb', 'x', /unknown label/],
  ] as const)
    assert.match(backupLabelsOf({ [`tallship.backup${name}`]: value }).problems.join(), problem);
  const { problems, freezeTimeoutMs } = backupLabelsOf({ 'tallship.backup.freeze-timeout': '1m' });
  assert.deepEqual([problems, freezeTimeoutMs], [[], 60_000]);
});
