import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../proto/base/index.ts';
import type { Task } from '../../proto/model/index.ts';
import { keepalivePeriodMs, keepaliveTimeoutMs } from '../../proto/model/stacks/one-off.ts';
import { oneOffLabel } from '../../proto/model/services/service-options.ts';
import { decode, encode } from '../../proto/rpc/index.ts';
import { OneOffClients } from './one-off-clients.ts';

function setUp({
  openStdin = true,
  labels = { [oneOffLabel]: 'shop' } as Task['labels'],
  state = 'TASK_READY' as Task['status']['state'],
} = {}) {
  const input = { id: 't', labels, spec: { container: { openStdin } }, status: { state } } as const;
  const [clock, stopped, ended] = [new VirtualClock(), [] as string[], [] as string[]];
  const task = decode('Task', encode('Task', input));
  const clients = new OneOffClients(clock, {
    find: () => task,
    stop: ({ id }) => stopped.push(id),
    endInput: ({ id }) => ended.push(id),
  });
  return { clock, stopped, ended, clients, task };
}

const never = new AbortController().signal;

test('a one-off task is admitted with the first keepalive, and is stopped if it has not started by the last', async () => {
  const { clock, stopped, clients, task } = setUp();
  const admitted = clients.admit(task, never).then(() => 'admitted');
  assert.equal(await Promise.race([admitted, setImmediate('waiting')]), 'waiting');
  for (let ms = 0; ms < 3 * keepaliveTimeoutMs; ms += keepalivePeriodMs) {
    clients.keepAlive('t');
    await clock.advance(keepalivePeriodMs);
  }
  assert.equal(await admitted, 'admitted');
  assert.deepEqual(stopped, []);
  await clock.advance(keepaliveTimeoutMs);
  assert.deepEqual(stopped, ['t']);
});

test('a running command whose client is gone gets the end of its input until it has ended, and is not stopped', async () => {
  const { clock, stopped, ended, clients, task } = setUp({ state: 'RUNNING' });
  clients.adopt(task);
  await clock.advance(2 * keepaliveTimeoutMs);
  assert.deepEqual([stopped, ended], [[], ['t', 't']]);
  task.status.state = 'COMPLETE';
  await clock.advance(3 * keepaliveTimeoutMs);
  assert.deepEqual(ended, ['t', 't']);
});

test('a restarted agent stops a waiting one-off task whose client is gone, and a stopped agent does not', async () => {
  for (const isClosed of [false, true]) {
    const { clock, stopped, clients, task } = setUp();
    clients.adopt(task);
    if (isClosed) clients.close();
    await clock.advance(keepaliveTimeoutMs);
    assert.deepEqual(stopped, isClosed ? [] : ['t']);
  }
});

test('detached jobs and ordinary tasks need no client', async () => {
  for (const options of [{ openStdin: false }, { labels: {} }]) {
    const { clock, stopped, clients, task } = setUp(options);
    clients.adopt(task);
    await clients.admit(task, never);
    await clock.advance(keepaliveTimeoutMs);
    assert.deepEqual(stopped, []);
  }
});
