import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogRecord } from '../gen/tallship/v1/LogRecord.ts';
import type { LogsRequestInput } from '../gen/tallship/v1/LogsRequest.ts';
import { AppError } from './error.ts';
import { resumeLogs } from './resume-logs.ts';

function record(taskId: string, position: string, atMs: number): LogRecord {
  return { nodeId: 'n', serviceId: 's', taskId, position, atMs, stream: 1, line: Buffer.alloc(0), gap: false };
}

test('a follower resumes after its last lines, and gives up on a permanent error', async () => {
  const requests: LogsRequestInput[] = [];
  async function* open(request: LogsRequestInput): AsyncGenerator<LogRecord> {
    const isFirst = requests.push(request) === 1;
    yield record('old', '', 1);
    yield* isFirst ? [record('new', 'a', 2)] : [record('new', 'b', 2), record('old', '', 3)];
    throw new AppError(isFirst ? 'unavailable' : 'forbidden', 'ended');
  }
  const seen: string[] = [];
  await assert.rejects(
    async () => {
      for await (const one of resumeLogs(open, { follow: true, tail: 1 }, new AbortController().signal)) {
        seen.push(one.position || String(one.atMs));
      }
    },
    { code: 'forbidden' },
  );
  assert.deepEqual(seen, ['1', 'a', 'b', '3']);
  assert.deepEqual(requests[1], { follow: true, after: { old: '', new: 'a' } });
});
