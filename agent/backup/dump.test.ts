import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../proto/base/virtual-clock.ts';
import { dumpOf, type DumpRuntime } from './dump.ts';

/** Starts a dump whose command prints one chunk, and then either exits or hangs. `killed` lists the execs that were killed. */
function startDump(hangs: boolean): { dump: AsyncGenerator<Buffer>; clock: VirtualClock; killed: string[] } {
  const killed: string[] = [];
  async function* output(): AsyncGenerator<object> {
    yield { stream: 'stdout', data: Buffer.from('rows') };
    if (hangs) await new Promise(() => undefined);
  }
  const runtime = {
    list: () => [{ id: 'container', status: 'running', config: { taskId: 'task' } }],
    createExec: () => ({ id: 'exec' }),
    startExec: async () => ({ output: output(), close: () => undefined }),
    waitExec: async () => 0,
    getExec: () => ({ error: '' }),
    killExec: (id: string) => killed.push(id),
  } as unknown as DumpRuntime;
  const clock = new VirtualClock();
  const request = { taskId: 'task', command: ['pg_dump'], timeoutMs: 5000 };
  return { dump: dumpOf({ runtime, clock }, request, new AbortController().signal), clock, killed };
}

test('a dump that times out is killed', async () => {
  const { dump, clock, killed } = startDump(true);
  await dump.next();
  await Promise.all([assert.rejects(dump.next(), /did not end within 5 s/), clock.advance(5000)]);
  assert.deepEqual(killed, ['exec']);
});

test('a dump whose reader gives up is killed', async () => {
  const { dump, killed } = startDump(true);
  await dump.next();
  await dump.return(undefined);
  assert.deepEqual(killed, ['exec']);
});

test('a dump that ends by itself is not killed', async () => {
  const { dump, killed } = startDump(false);
  assert.deepEqual(await Array.fromAsync(dump), [Buffer.from('rows')]);
  assert.deepEqual(killed, []);
});
