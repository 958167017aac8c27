/** The table and the JSON of a route show the same verdict. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RouteStatus } from '../../../proto/gen/tallship/v1/RouteStatus.ts';
import { site } from './compose.ts';
import { Installation } from './installation.ts';

test('every form of a route has the verdict of the table, until the problem is acknowledged', async (t) => {
  const cluster = await Installation.start(t);
  const routeIn = async (line: string): Promise<RouteStatus> =>
    (JSON.parse(await cluster.tsctl(line)) as RouteStatus[])[0] ?? assert.fail(line);
  await cluster.deploy({ services: { web: site('web') } });
  assert.deepEqual((await routeIn('ingress ls -o json')).verdict, { health: 'healthy', error: '' });

  // The old task keeps serving, so the proxies find no fault.
  cluster.programs.set('broken', { step: (run) => run.exit(1) });
  await cluster.tsctl('service update --no-resolve-image --image broken shop_web', { code: 1 });
  await cluster.eventually(async () => assert.match(await cluster.tsctl('ingress ls'), /degraded/));
  for (const line of ['ingress ls -o json', 'ingress inspect shop.test']) {
    const { health, error, verdict } = await routeIn(line);
    assert.deepEqual([health, error, verdict?.health], ['healthy', '', 'degraded'], line);
    assert.match(verdict?.error ?? '', /shop_web.*; see `tsctl status`$/);
  }
  assert.equal(await cluster.tsctl('ingress ls --format {{.Health}}:{{.Verdict}}'), 'healthy:degraded\n');

  const problems = JSON.parse(await cluster.tsctl('status -o json', { code: 1 })) as { id: string }[];
  for (const { id } of problems) await cluster.tsctl(`status ack ${id}`);
  assert.equal((await routeIn('ingress ls -o json')).verdict?.health, 'healthy');
});
