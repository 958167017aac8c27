import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { ShortfallListInput } from '../../proto/gen/tallship/v1/ShortfallList.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { FakeManager } from '../testing/fake-manager.ts';
import { runTsctl } from '../testing/run-tsctl.ts';

/** The command's exit code and standard error, and how often it asked for shortfalls. */
async function outcomeOf(
  t: TestContext,
  line: string,
  answer: (isChanged: boolean) => ShortfallListInput,
): Promise<[number, string, number]> {
  let count = 0;
  const ListShortfalls = async (): Promise<ShortfallListInput> => {
    count += 1;
    return answer(manager.transactions.length > 0);
  };
  const manager = await FakeManager.start({ methods: { ListShortfalls } });
  t.after(() => manager.stop());
  manager.put('NODE', { id: 'n1', spec: { role: 'MANAGER' } });
  const { code, err } = await runTsctl(line, { env: manager.env });
  return [code, err, count];
}

const lowered = (isChanged: boolean): ShortfallListInput => ({
  isRequested: true,
  shortfalls: isChanged ? ['old', 'new'] : ['old'],
});

test('only a change on a cluster that asks for protection is checked afterwards', async (t) => {
  assert.deepEqual(await outcomeOf(t, 'node ls', lowered), [0, '', 0]);
  assert.deepEqual(await outcomeOf(t, 'node demote n1', () => ({})), [0, '', 1]);
  assert.deepEqual(await outcomeOf(t, 'node demote n1', lowered), [0, 'warning: new\n', 2]);
});

test('a command that fails after a change warns too', async (t) => {
  const [code, err] = await outcomeOf(t, 'node demote n1 other', lowered);
  assert.equal(code, 3);
  assert.match(err, /\nwarning: new\n$/);
});

test('a failed check is reported, unless the managers are too old for it', async (t) => {
  const [code, err] = await outcomeOf(t, 'node demote n1', (isChanged) => {
    if (isChanged) throw new AppError('failedPrecondition', 'it was removed');
    return lowered(false);
  });
  assert.equal(code, 0);
  assert.match(err, /^warning: cannot check whether volumes are still protected: it was removed/);
  const tooOld = (): never => {
    throw new AppError('unsupported', 'unknown method');
  };
  assert.deepEqual(await outcomeOf(t, 'node demote n1', tooOld), [0, '', 1]);
});
