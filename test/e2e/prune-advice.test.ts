import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { eventually, onHost, openOwnCluster, tolerateStalls, tryTsctl, tsctl } from './cluster.ts';

const images = '/var/lib/tallship/images';

test('the prune that is suggested for a full disk ends the problem, and is held back for a stopped container', async (t) => {
  const cluster = await openOwnCluster('prune', { hostCount: 2, managerCount: 1 });
  t.after(() => lab.down(cluster.lab));
  await tolerateStalls(cluster);
  const shell = (script: string): Promise<string> => onHost(cluster, 'h2', ['sh', '-ec', script]);
  const commands = async (): Promise<string> => {
    const problems = JSON.parse((await tryTsctl(cluster, ['status', '-o', 'json'])).stdout) as OpenProblem[];
    return problems.map(({ kind, command }) => `${kind}: ${command}`).join();
  };
  const expect = (text: string): Promise<void> =>
    eventually(`the list is "${text}"`, async () => (assert.equal(await commands(), text), true));

  await shell(`touch /run/lab/agent.off; agent=$(cat /run/lab/agent.pid); kill $agent
    while [ -e /proc/$agent ]; do sleep 0.1; done
    mkdir -p ${images}; mount -t tmpfs -o size=12m small ${images}; rm /run/lab/agent.off`);
  await lab.waitForAgent(cluster.lab, 'h2');
  const image = await pushImage(cluster.lab, { name: 'test/unused:1', programs: [], command: ['true'] });
  await tsctl(cluster, ['pull', image], { on: 'h2' });
  await shell(`head -c $(($(df --output=avail -B1 ${images} | tail -1) - 900000)) /dev/zero >${images}/fill`);
  const prune = 'tsctl --node h2 system prune --all --force';
  await expect(`disk-low: ${prune}`);

  await tsctl(cluster, ['container', 'create', '--name', 'own', image], { on: 'h2' });
  await expect('disk-low: tsctl --node h2 system df');
  await tsctl(cluster, ['container', 'rm', 'own'], { on: 'h2' });
  await expect(`disk-low: ${prune}`);

  await onHost(cluster, 'h1', ['sh', '-c', prune]);
  await expect('');
});
