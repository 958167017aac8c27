import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { AppError } from '../../proto/rpc/error.ts';
import type { Io } from '../base/io.ts';
import { endingOf, printEnding, RolloutError, withEnding } from './rollout-error.ts';

test('a failed rollback ends with both logs, unwrapped and escaped, and then the next command', () => {
  const long = 'a long line '.repeat(10);
  const failed = new RolloutError('timeout', 'no', { log: { serviceName: 'db', lines: ['\u001B[2J'] } });
  const deploy = { message: 'web crashed', log: { serviceName: 'web', lines: [long] } };
  const error = withEnding(new AppError('timeout', 'the rollback failed too', failed), {
    deploy,
    next: 'run: tsctl status',
  });
  assert.deepEqual([error.code, error.message], ['timeout', 'the rollback failed too']);
  const stderr = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: true, columns: 80 });
  printEnding({ stderr } as unknown as Io, endingOf(error) ?? {});
  assert.deepEqual(String(stderr.read()).split('\n'), [
    'last log lines of db:',
    '  \\u001b[2J',
    'cause of the failed deploy: web crashed',
    'last log lines of web:',
    `  ${long}`,
    'run: tsctl status',
    '',
  ]);
});
