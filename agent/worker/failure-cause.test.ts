import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TaskInput } from '../../proto/gen/tallship/v1/Task.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { cannotRun, outOfMemoryFault, summarizeProbe, unhealthyFault } from './failure-cause.ts';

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

test("a failed check's kind follows from its exit code and output", () => {
  assert.deepEqual(unhealthyFault(task(), probe(1, 'refused')), { kind: 'check-fails', params: { output: 'refused' } });
  assert.equal(unhealthyFault(task(), undefined).kind, 'check-fails');
  assert.equal(unhealthyFault(task(), probe(127, 'no curl')).kind, 'check-cannot-run');
  assert.equal(unhealthyFault(task(), probe(-1, 'Health check exceeded timeout (2s)')).kind, 'check-timeout');
  assert.equal(unhealthyFault(task(), probe(28, 'curl: (28) Operation timed out')).kind, 'check-timeout');
});

test('a lack of memory is recorded with the limit, also if it shows only in the health check', () => {
  const spec = { limits: { memoryBytes: 16 << 20 } };
  assert.deepEqual(outOfMemoryFault(task({ spec }), 'exit').params, { limitMib: '16', effect: 'exit' });
  assert.deepEqual(outOfMemoryFault(task(), 'exit').params, { limitMib: '0', effect: 'exit' });
  assert.deepEqual(unhealthyFault(task({ spec }), probe(1, 'refused'), true), {
    kind: 'out-of-memory',
    params: { limitMib: '16', effect: 'a child process was killed, and the container is unhealthy: refused' },
  });
});
