import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { cannotRun, outOfMemoryCause, summarizeProbe, unhealthyCause } from './failure-cause.ts';

const probe = (exitCode: number, output: string) => ({ start: '', end: '', exitCode, output });
const task = (fields: TaskInput = {}) => decode('Task', encode('Task', { serviceName: 'web', ...fields }));

test('a missing program is recognized behind `|| exit 1`, but not in a reply or before a second attempt', () => {
  for (const output of [
    '/bin/sh: curl: not found\n',
    '/bin/sh: 1: curl: not found',
    'bash: line 1: curl: command not found',
  ])
    assert.ok(cannotRun(probe(1, output)), output);
  assert.ok(cannotRun(probe(126, 'exec: permission denied')));
  for (const output of ['404: page: not found', '/bin/sh: curl: not found\nwget: connection refused', ''])
    assert.ok(!cannotRun(probe(1, output)), output);
});

test("a check's output becomes one short line without control characters", () => {
  assert.equal(summarizeProbe(probe(1, '\u001B[31mno\u001B[0m\r\n\tdatabase\u0007\u202E')), 'no database');
  assert.match(summarizeProbe(probe(1, `${'x'.repeat(4000)} refused`)), /^…x{292} refused$/);
  assert.equal(summarizeProbe(probe(7, '\n')), 'the check exited with code 7 and no output');
});

test('each cause ends with the next command', () => {
  assert.match(unhealthyCause(task(), probe(1, 'refused')), /unhealthy: refused; see `tsctl service logs web`$/);
  assert.match(
    unhealthyCause(task(), probe(127, 'no curl')),
    /no curl.*`tsctl service update --health-cmd COMMAND web`$/,
  );
  const spec = { limits: { memoryBytes: 16 << 20 } };
  assert.match(outOfMemoryCause(task({ spec }), 'exit'), /^out of memory \(limit 16 MiB\).*--limit-memory 32M web`$/);
  assert.match(outOfMemoryCause(task({ spec, options: { compose: true } }), 'exit'), /`tsctl stack deploy`$/);
  assert.match(
    unhealthyCause(task({ spec }), probe(1, 'refused'), true),
    /^out of memory.*unhealthy: refused.*32M web`$/,
  );
  assert.match(outOfMemoryCause(task(), 'exit'), /^out of memory on its node.*`tsctl stats`$/);
});
