import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { systemClock } from '../../../proto/base/index.ts';
import { inOwnMounts } from '../../../proto/testing/own-mounts.ts';
import { pollUntil } from '../../host/index.ts';
import { makeTestHost } from '../testing/test-host.ts';

/** The ways in which a command's processes hang. Each one leaves `sleep 600` running. */
const hanging = [
  'sleep 600 | cat',
  '(busybox env -i sleep 600 &)',
  'busybox env -i busybox setsid sleep 600',
  '(busybox setsid sleep 600 >/dev/null 2>&1 &)',
];

if (inOwnMounts(import.meta.filename)) {
  const host = makeTestHost();
  const runtime = await host.open();
  await runtime.create({ name: 'idle', image: 'busybox', command: ['sleep', '1000'] });
  await runtime.start('idle');
  after(() => host.destroy(runtime));
  await runtime.startExecDetached(runtime.createExec('idle', { command: ['sleep', '2000'] }).id);
  const bystanders = ['sleep 1000', 'sleep 2000'];

  const commands = async (): Promise<string[]> => {
    const { processes } = await runtime.top('idle', '-o pid,args');
    return processes.map(([, args = '']) => args).toSorted();
  };
  const until = async (isDone: (found: string[]) => boolean): Promise<void> => {
    const polling = { periodMs: 20, timeoutMs: 30_000 };
    const hasHappened = await pollUntil(systemClock, polling, async () => isDone(await commands()));
    assert.ok(hasHappened, (await commands()).join('\n'));
  };
  const command = ['sh', '-c', `${hanging.join(' & ')} & wait`];

  test('killing an exec ends all its processes, and no others', async () => {
    const { id } = runtime.createExec('idle', { command, isKillable: true });
    await runtime.startExecDetached(id);
    await until((found) => found.filter((args) => args === 'sleep 600').length === hanging.length);
    runtime.killExec(id);
    assert.equal(await runtime.waitExec(id), 137);
    await until((found) => found.length === bystanders.length);
    assert.deepEqual(await commands(), bystanders);
  });

  for (const timeoutMs of [1, 500]) {
    test(`a command that exceeds a timeout of ${timeoutMs} ms leaves no process`, async () => {
      assert.match((await runtime.execCollect('idle', { command }, { timeoutMs })).output, /^exceeded timeout/);
      const ids = runtime.get('idle').execIds.filter((id) => runtime.getExec(id).config.isKillable);
      await Promise.all(ids.map((id) => runtime.waitExec(id)));
      await until((found) => found.length === bystanders.length);
      assert.deepEqual(await commands(), bystanders);
    });
  }
}
