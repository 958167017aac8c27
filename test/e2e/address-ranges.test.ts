/** A new cluster's address ranges, and a host whose own network overlaps them. Needs root. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import * as lab from '../../deploy/lab/index.ts';
import { pushImage } from '../../deploy/stacks/push-image.ts';
import {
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
  type Network,
} from './cluster.ts';

describe('address ranges', () => {
  let cluster: Cluster;
  let image: string;
  const shell = (host: string, script: string): Promise<string> => onHost(cluster, host, ['sh', '-ec', script]);
  const project = (network: object): object => ({
    services: { app: { image, init: true } },
    networks: { default: network },
  });

  async function assertReached(service: string, address: string): Promise<void> {
    await eventually(`${service} reaches ${address}`, async () => {
      const [replica] = await replicasOf(cluster, service);
      return (
        replica !== undefined &&
        (await inTask(cluster, replica, ['sh', '-c', `ping -c1 -W1 ${address} || true`])).includes('bytes from')
      );
    });
  }

  async function addressCheck(): Promise<string> {
    return /^h1 +addresses +(.*)/m.exec((await tryTsctl(cluster, ['doctor'])).stdout)?.[1] ?? assert.fail();
  }

  before(async () => {
    cluster = await openOwnCluster('ranges', { hostCount: 1, managerCount: 1 });
    await tolerateStalls(cluster);
    image = await pushImage(cluster.lab, { name: 'test/idle:1', programs: [], command: ['sleep', '3600'] });
    await deploy(cluster, 'shop', project({}));
    await shell(
      'h1',
      `tsctl network create --driver overlay shared; tsctl service create --name job --init --update-monitor 100ms --network shared ${image}`,
    );
  });
  after(() => cluster && lab.down(cluster.lab));

  it("leaves a cloud's usual subnets to the servers behind the router", async () => {
    const networks: Network[] = JSON.parse(await tsctl(cluster, ['network', 'ls', '-o', 'json']));
    assert.match(JSON.stringify(networks), /10\.213\.0\.0\/24/);
    for (const [service, address] of [
      ['shop_app', '10.0.0.200'],
      ['job', '10.0.1.200'],
    ] as const) {
      await shell(lab.routerName, `ip address add ${address}/32 dev lo`);
      await assertReached(service, address);
    }
  });

  it("gives remedies that free a host's network from overlays and from the routing mesh", async () => {
    await tsctl(cluster, ['cluster', 'update', '--mesh-subnet', '10.214.0.0/16']);
    await shell('h1', 'ip link add lan type bridge; ip link set lan up; ip address add 10.213.1.200/14 dev lan');
    const advice = await addressCheck();
    assert.match(advice, /^error .* overlaps network shared .* overlaps the mesh subnet /);

    const [, name, subnet] =
      /for shop_default, .*?`name: (\S+)` and `ipam: \{ config: \[\{ subnet: (\S+) \}\] \}`/.exec(advice) ?? [];
    await deploy(cluster, 'shop', project({ name, ipam: { config: [{ subnet }] } }));
    for (const [, line = ''] of advice.matchAll(/`(tsctl .*?)`/g)) await shell('h1', line.replace('SERVICE', 'job'));

    await eventually('nothing overlaps', async () => {
      assert.match(await addressCheck(), /^ok /);
      return true;
    });
    for (const service of ['shop_app', 'job']) await assertReached(service, '10.213.1.200');
  });
});
