import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { addressesOf, mainAddress } from '../../deploy/lab/index.ts';
import { closeCluster, converged, eventually, listNodes, openCluster, tsctl } from './cluster.ts';
import type { Cluster } from './cluster.ts';

let cluster: Cluster;
before(async () => (cluster = await openCluster()));
after(() => closeCluster(cluster));

async function reachedAt(host: string, address: string): Promise<void> {
  await eventually(`the manager on ${host} is reached at ${address}`, async () => {
    const node = (await listNodes(cluster)).find(({ description }) => description.hostname === host);
    const isReached = node?.manager?.voter === true && node.manager.reachability === 'REACHABLE';
    return isReached && node.manager?.address.includes(address) === true && node.status.address === address;
  });
}

test('a manager moves to another address and back, and its containers run on', async () => {
  const host = 'h3';
  const other = addressesOf(host).find((address) => address !== mainAddress(host)) ?? '';
  await tsctl(cluster, [
    'service',
    'create',
    '--name',
    'web',
    '--init',
    '--update-monitor=100ms',
    '--constraint',
    `node.hostname==${host}`,
    cluster.image,
  ]);
  const [before] = await converged(cluster, 'web', 1);
  for (const address of [other, mainAddress(host)]) {
    // The tunnels between containers stay where they are.
    await tsctl(cluster, ['cluster', 'move', address, '--data-path-addr', mainAddress(host)], { on: host });
    await reachedAt(host, address);
  }
  const [now] = await converged(cluster, 'web', 1);
  assert.equal(now?.task.status.containerId, before?.task.status.containerId);
});
