import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep, VirtualClock } from '../../proto/base/index.ts';
import { AppError, decode, encode } from '../../proto/rpc/index.ts';
import { chooseAnswer } from './quorum.ts';

const listOf = (problems: object[]) => decode('ListProblemsResponse', encode('ListProblemsResponse', { problems }));
const [led, lost] = [listOf([]), listOf([{ kind: 'quorum-lost' }])];

test("a worker prefers a leader's answer, and waits only briefly for managers that are off", async () => {
  const clock = new VirtualClock();
  const off = (): Promise<never> => sleep(clock, 3000).then(() => Promise.reject(new AppError('timeout', 'no answer')));
  const choose = async (durationMs: number, ...answers: Promise<typeof led>[]): Promise<unknown> =>
    (await Promise.all([chooseAnswer(answers, clock), clock.advance(durationMs)]))[0];
  assert.equal(
    await choose(
      500,
      Promise.resolve(lost),
      sleep(clock, 500).then(() => led),
    ),
    led,
  );
  assert.equal(await choose(1500, off(), Promise.resolve(lost)), lost);
  assert.equal(await choose(3000, off(), off()), undefined);
  await assert.rejects(choose(3000, off(), Promise.reject(new AppError('noLeader', 'election'))), {
    reason: 'noLeader',
  });
});
