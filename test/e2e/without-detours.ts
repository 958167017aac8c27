import type { TestContext } from 'node:test';
import { tsctl, type Cluster } from './cluster.ts';

/** Turns detours off until the test ends, as in an upgraded cluster. Traffic then fails on a cut link, so the test can inspect it. */
export async function withoutDetours(t: TestContext, cluster: Cluster): Promise<void> {
  const set = (value: string): Promise<string> => tsctl(cluster, ['cluster', 'update', '--data-path-detours', value]);
  await set('off');
  t.after(() => set('on'));
}
