import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../proto/base/clock.ts';
import type { OpenProblem } from '../../../proto/gen/tallship/v1/OpenProblem.ts';
import { decode, encode } from '../../../proto/rpc/index.ts';
import type { Context } from '../../context.ts';
import { readLogLines, tellingLine } from './log-evidence.ts';

const ofTask = (text: string): string | undefined => tellingLine(text.split('\n'), { isOfTask: true });

test('the error message is picked out of a stack trace', () => {
  assert.equal(ofTask("Traceback:\n  File 'app.py'\n    raise KeyError(key)\nKeyError: 'URL'\n"), "KeyError: 'URL'");
  assert.equal(ofTask('TypeError: no url\n    at onError (app.js:1)\n\nNode.js v24.0.0'), 'TypeError: no url');
  assert.equal(
    ofTask('panic: no url\n\ngoroutine 1 [running]:\nmain.onError(0x1)\n\t/app.go:5\nexit status 2'),
    'panic: no url',
  );
  assert.equal(ofTask('\u001B[31mFATAL\u001B[0m: no space\nshutting down'), 'FATAL: no space');
});

test("nginx's errors count, although they quote a request", () => {
  const line = '2027/01/10 12:50:02 [error] 7#7: *9 limiting requests, request: "GET / HTTP/1.1"';
  assert.equal(tellingLine([line, '"GET /[error] HTTP/1.1" 503'], { isOfTask: false }), line);
});

test('without an error message, a failed task is quoted by its last line, and a running service not at all', () => {
  assert.equal(ofTask('starting\nplease set URL\n'), 'please set URL');
  assert.equal(tellingLine(['started', '"GET /error HTTP/1.1" 500'], { isOfTask: false }), undefined);
  assert.equal(ofTask(''), undefined);
});

test('a log that is not read in time is quoted as far as it has arrived, or said to be late', async () => {
  const timeout = new AbortController();
  async function* logs({ taskIds }: { taskIds: string[] }, { signal }: { signal: AbortSignal }) {
    if (taskIds.includes('partial')) yield { line: Buffer.from('FATAL: no space'), atMs: 0 };
    await new Promise(setImmediate);
    timeout.abort();
    signal.throwIfAborted();
  }
  const io = { clock: systemClock, signal: new AbortController().signal };
  const context = { io, control: () => Promise.resolve({ api: { logs } }) } as unknown as Context;
  const entryOf = (id: string): OpenProblem =>
    decode('OpenProblem', encode('OpenProblem', { id, logSource: id, logScope: { taskIds: [id] } }));
  const found = await readLogLines(context, ['partial', 'silent'].map(entryOf), timeout.signal);
  assert.deepEqual(Object.fromEntries(found), { partial: ['FATAL: no space'], silent: ['(not read in time)'] });
  const unconnected = { io, control: () => new Promise(() => undefined) } as unknown as Context;
  const late = await readLogLines(unconnected, [entryOf('silent')], timeout.signal);
  assert.deepEqual(Object.fromEntries(late), { silent: ['(not read in time)'] });
});

test('a running service is quoted by the message that it repeats since the fault, whatever its words', async () => {
  const sinceMs = 1_000_000;
  const quote = async (before: readonly string[], after: readonly string[]): Promise<string | undefined> => {
    async function* logs({ untilMs }: { untilMs?: number }) {
      for (const line of untilMs === sinceMs ? before : after) yield { line: Buffer.from(line), taskId: 't', atMs: 0 };
    }
    const io = { clock: systemClock, signal: new AbortController().signal };
    const context = { io, control: () => Promise.resolve({ api: { logs } }) } as unknown as Context;
    const entry = { id: 'e', logSource: 'web', serviceIds: ['web'], logScope: { taskIds: ['t'], sinceMs } };
    return (
      await readLogLines(context, [decode('OpenProblem', encode('OpenProblem', entry))], new AbortController().signal)
    )
      .get('e')
      ?.join();
  };
  const refusal = '500 -ERR max number of clients reached';
  const usual = ['synced 7 items', 'synced 12 items'];
  assert.equal(await quote(['synced 3 items'], [`${refusal}\r`, '', `${refusal}\r`, '', ...usual]), refusal);
  assert.equal(await quote(['synced 3 items'], ['started', '', '', ...usual]), undefined);
  assert.equal(await quote([], ['FATAL: no space', '']), 'FATAL: no space');
});
