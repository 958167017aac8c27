/** A release that also raises the number of replicas reaches no more visitors before its verdict than any other. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { DesiredStackInput } from '../../../proto/gen/tallship/v1/DesiredStack.ts';
import { scaleService } from '../../../manager/orchestrator/index.ts';
import { site, start } from './visited-site.ts';

const shop = (image: string, replicas: number): DesiredStackInput =>
  site(image, {}, { replicas, update: { parallelism: 1, order: 'START_FIRST' } });

/** `most` returns the highest number of tasks that have served with an image at once. */
async function startCounting(t: TestContext) {
  const started = await start(t, shop('v1', 2), 60);
  const seen: string[][] = [];
  started.stack.onTick = () => void seen.push(started.images());
  const most = (image: string): number => Math.max(...seen.map((all) => all.filter((one) => one === image).length));
  return { ...started, most };
}

test('a bad release gets one of the replicas that it adds, and the previous release the others', async (t) => {
  const { stack, images, most } = await startCounting(t);
  assert.match((await stack.deploy(shop('e40', 6))).error?.message ?? '', /failed on the new version/);
  await stack.until(() => images().length === 6);
  assert.deepEqual([most('e40'), images()], [1, ['e40', 'v1', 'v1', 'v1', 'v1', 'v1']]);
});

test('a good release gets all of its replicas', async (t) => {
  const { stack, images } = await startCounting(t);
  await stack.mustDeploy(shop('v2', 6));
  assert.deepEqual(images(), Array(6).fill('v2'));
});

test('scaling during a doubt adds replicas of the previous release at once', async (t) => {
  const { stack, clock, web, update, images } = await startCounting(t);
  const scale = async (): Promise<void> => {
    await clock.advance(20_000);
    await stack.cluster.store.update((tx) => scaleService(tx, web(), 4));
    await clock.advance(10_000);
    assert.deepEqual([web().update.state, images()], ['UPDATING', ['e40', 'v1', 'v1', 'v1']]);
  };
  assert.match(await update('e40', {}, scale), /^update paused/);
});
