/** The remedy for a volume that needs real files. `test/sim/incidents` has the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import { followWay } from '../remedies/follow-remedy.ts';
import { openOwnCluster, tolerateStalls, tsctl } from './cluster.ts';
import { onCallAt } from './on-call.ts';

test('a volume of which two hosts have separate copies', async (t) => {
  const cluster = await openOwnCluster('merge', { hostCount: 2, managerCount: 1 });
  t.after(() => lab.down(cluster.lab));
  await tolerateStalls(cluster);
  const image = await pushImage(cluster.lab, { name: 'test/idle:1', programs: [], command: ['sleep', '3600'] });
  for (const on of cluster.hosts)
    await tsctl(cluster, ['run', '--rm', '-v', 'uploads:/data', image, 'busybox', 'touch', `/data/from-${on}`], { on });
  const onCall = onCallAt(cluster);
  await onCall.eventually(async () =>
    assert.equal(JSON.parse(await tsctl(cluster, ['volume', 'ls', '--cluster', '-o', 'json'])).length, 2),
  );
  await tsctl(cluster, [
    'service',
    'create',
    '--detach',
    '--init',
    '--name',
    'web',
    '--mount',
    'src=uploads,dst=/data',
    image,
  ]);
  await followWay(onCall, 'tasks-failing', 'volume merge', { ends: true });
  await onCall.eventually(async () =>
    assert.equal(await tsctl(cluster, ['task', 'exec', 'web', 'busybox', 'ls', '/data']), 'from-h1\nfrom-h2\n'),
  );
});
