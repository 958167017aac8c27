import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import type { OpenProblem } from '../../proto/gen/tallship/v1/OpenProblem.ts';
import { followRemedy } from '../remedies/follow-remedy.ts';
import {
  deploy,
  eventually,
  onHost,
  openOwnCluster,
  tolerateStalls,
  tryTsctl,
  tsctl,
  type Cluster,
} from './cluster.ts';
import { onCallAt } from './on-call.ts';

const images = '/var/lib/tallship/images';

async function mountSmallDisk(cluster: Cluster, path: string, size: string): Promise<void> {
  const script = `touch /run/lab/agent.off; agent=$(cat /run/lab/agent.pid); kill $agent
    while [ -e /proc/$agent ]; do sleep 0.1; done
    mkdir -p ${path}; mount -t tmpfs -o size=${size} small ${path}; rm /run/lab/agent.off`;
  await onHost(cluster, 'h2', ['sh', '-ec', script]);
  await lab.waitForAgent(cluster.lab, 'h2');
}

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

  await mountSmallDisk(cluster, images, '12m');
  const image = await pushImage(cluster.lab, { name: 'test/unused:1', programs: [], command: ['true'] });
  await tsctl(cluster, ['pull', image], { on: 'h2' });
  await shell(`head -c $(($(df --output=avail -B1 ${images} | tail -1) - 900000)) /dev/zero >${images}/fill`);
  const prune = 'tsctl --node h2 system prune --all --force';
  await expect(`disk-low: ${prune}`);

  await tsctl(cluster, ['container', 'create', '--name', 'own', image], { on: 'h2' });
  await expect('disk-low: tsctl --node h2 system df');
  await tsctl(cluster, ['container', 'rm', 'own'], { on: 'h2' });
  await followRemedy(onCallAt(cluster), 'disk-low', 'system prune', { ends: true });
  await expect('');

  await shell(`rm ${images}/fill; head -c 10500k /dev/zero >${images}/fill`);
  await followRemedy(onCallAt(cluster), 'disk-filling', 'system df', { object: 'h2', shows: /Images.* 1\d\.\d+ ?MB/ });
});

test('a pool that fills up is a risk and then a problem, and the suggested command names it', async (t) => {
  const cluster = await openOwnCluster('pool', { hostCount: 2, managerCount: 1 });
  t.after(() => lab.down(cluster.lab));
  await tolerateStalls(cluster);
  const volumes = '/var/lib/tallship/volumes';
  const shell = (script: string): Promise<string> => onHost(cluster, 'h2', ['sh', '-ec', script]);
  await mountSmallDisk(cluster, volumes, '500m');
  const image = await pushImage(cluster.lab, { name: 'test/idle:1', programs: [], command: ['sleep', '3600'] });
  const db = {
    image,
    init: true,
    volumes: ['data:/data'],
    deploy: { placement: { constraints: ['node.hostname==h2'] } },
  };
  await deploy(cluster, 's', { services: { db }, volumes: { data: { labels: { 'tallship.copies': '2' } } } });
  const data = `${volumes}/s_data/_data`;
  await eventually('the volume is in the pool', async () => (await shell(`stat -fc %T ${data}`)).trim() === 'btrfs');
  // The pool grows while it is written to, until its disk has nothing left to spare.
  const fillUntilFree = (mebibytes: number): Promise<string> =>
    shell(`while [ $(df --output=avail -BM ${data} | tr -dc 0-9) -gt ${mebibytes} ]; do
      head -c 4m /dev/urandom >>${data}/fill; sync -f ${data}; sleep 0.05; done`);
  const expectation = { object: 'h2', shows: /Pool of replicated volumes.* 4\d\d(\.\d+)? ?MB/ };
  await fillUntilFree(40);
  await followRemedy(onCallAt(cluster), 'pool-filling', 'system df', expectation);
  await fillUntilFree(12);
  await followRemedy(onCallAt(cluster), 'pool-low', 'system df', expectation);
});
