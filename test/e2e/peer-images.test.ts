import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import {
  converged,
  deploy,
  eventually,
  inTask,
  onHost,
  openOwnCluster,
  replicasOf,
  tolerateStalls,
  tryTsctl,
  tsctl,
  type Cluster,
} from './cluster.ts';

let cluster: Cluster;
/** The service's image, with the digest that the deploy has resolved. */
let pinnedImage: string;

function setAvailability(host: string, availability: 'active' | 'pause' | 'drain'): Promise<string> {
  return tsctl(cluster, ['node', 'update', '--availability', availability, host]);
}

async function hasImage(host: string): Promise<boolean> {
  return (await tryTsctl(cluster, ['image', 'inspect', pinnedImage], { on: host })).code === 0;
}

/** Sends the lab's registry a request for the image's manifest, and returns the HTTP status. */
async function requestManifest(method: 'GET' | 'DELETE'): Promise<number> {
  const digest = /sha256:[\da-f]{64}/.exec(pinnedImage)?.[0] ?? assert.fail(`${pinnedImage} has no digest`);
  const url = `http://127.0.0.1:5000/v2/test/cleaned/manifests/${digest}`;
  return Number(
    await onHost(cluster, lab.routerName, ['curl', '-so', '/dev/null', '-w', '%{http_code}', '-X', method, url]),
  );
}

async function expectTaskOn(host: string): Promise<void> {
  await eventually(`the only task runs on ${host}`, async () => {
    const replicas = await replicasOf(cluster, 'shop_web');
    assert.deepEqual(
      replicas.map((one) => [one.host, one.task.spec.container.image]),
      [[host, pinnedImage]],
    );
    assert.match(await inTask(cluster, replicas[0] ?? assert.fail(), ['sh', '-c', 'echo alive']), /alive/);
    return true;
  });
  assert.equal(await hasImage(host), true);
}

describe('an image whose manifest the registry has deleted', () => {
  before(async () => {
    cluster = await openOwnCluster('peer', { hostCount: 3, managerCount: 1 });
    await tolerateStalls(cluster);
    const image = await pushImage(cluster.lab, { name: 'test/cleaned:1', programs: [], command: ['sleep', '3600'] });
    for (const host of ['h1', 'h3']) await setAvailability(host, 'pause');
    const web = { image, init: true, deploy: { update_config: { monitor: '100ms' } } };
    await deploy(cluster, 'shop', { services: { web } });
    const [replica = assert.fail()] = await converged(cluster, 'shop_web', 1);
    pinnedImage = replica.task.spec.container.image;
    await expectTaskOn('h2');
    assert.deepEqual([await requestManifest('DELETE'), await requestManifest('GET')], [202, 404]);
  });
  after(() => lab.down(cluster.lab));

  it('is taken from another node in a drain', async () => {
    assert.equal(await hasImage('h3'), false);
    await setAvailability('h3', 'active');
    await setAvailability('h2', 'drain');
    await expectTaskOn('h3');
  });

  it("is taken from the drained node after the task's new node has lost power", async () => {
    assert.equal(await hasImage('h1'), false);
    await setAvailability('h1', 'active');
    await lab.powerOff(cluster.lab, 'h3');
    await expectTaskOn('h1');
  });
});
