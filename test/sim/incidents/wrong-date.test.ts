/** Previews and checkpoints expire by the date of most hosts. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { checkpointPrefix } from '../../../agent/volume/index.ts';
import { stateDirectory } from '../control-plane/disk.ts';
import { Installation } from './installation.ts';

const eightDaysMs = 8 * 24 * 3_600_000;
const both = { hasPreview: true, hasCheckpoint: true };

async function start(
  t: TestContext,
  leaderOffsetMs = 0,
): Promise<{ cluster: Installation; keptLater: () => Promise<typeof both> }> {
  const cluster = await Installation.start(t, 3);
  cluster.managerMachine.clockOffsetMs = leaderOffsetMs;
  const file = (image: string): object => ({
    services: { db: { image, volumes: ['data:/data'] } },
    volumes: { data: {} },
  });
  await cluster.deploy(file('db:1'));
  await cluster.deploy(file('db:2'));
  await cluster.deploy(file('db:2'), { flags: '--preview pr-1' });
  const keptLater = async (): Promise<typeof both> => {
    await cluster.wait(60_000);
    const names = [1, 2, 3].flatMap((number) => cluster.host(number).disk.driver.list(`${stateDirectory}/volumes`));
    return {
      hasPreview: names.includes('shop-pr-1_data'),
      hasCheckpoint: names.some((name) => name.startsWith(checkpointPrefix)),
    };
  };
  return { cluster, keptLater };
}

test('a leader whose clock is days ahead deletes nothing, also after its restart', async (t) => {
  const { cluster, keptLater } = await start(t);
  cluster.managerMachine.clockOffsetMs = eightDaysMs;
  cluster.host(1).machine.clockOffsetMs = eightDaysMs;
  assert.deepEqual(await keptLater(), both);
  await cluster.skipDays(0);
  assert.deepEqual(await keptLater(), both);
});

test("what was created while the leader's clock was days behind expires once that is corrected", async (t) => {
  const { cluster, keptLater } = await start(t, -eightDaysMs);
  assert.deepEqual(await keptLater(), both);
  cluster.managerMachine.clockOffsetMs = 0;
  await cluster.skipDays(0);
  assert.deepEqual(await keptLater(), { hasPreview: false, hasCheckpoint: false });
});

test('nothing expires until most hosts have reported the date, and then all that is due does', async (t) => {
  const { cluster, keptLater } = await start(t);
  cluster.offBus.add('node2').add('node3');
  await cluster.skipDays(8);
  assert.deepEqual(await keptLater(), both);
  cluster.offBus.delete('node2');
  assert.deepEqual(await keptLater(), { hasPreview: false, hasCheckpoint: false });
});
