/** A service `db` with an anonymous volume at /queue. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { moveVolume } from '../../../manager/api/data/volumes.ts';
import type { DataCluster } from './data-cluster.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';

export const queue = { source: '', target: '/queue' };

/** The node of the service's running container, and the volume that it has at /queue. */
export function queueOf(cluster: DataCluster, service = 'db'): { node: number; name: string } {
  const [node = 0] = cluster.nodesOf(service);
  const mounts = cluster
    .agent(node)
    .containers.list()
    .flatMap((container) => (container.status === 'running' ? container.mounts : []));
  return { node, name: mounts.find(({ destination }) => destination === '/queue')?.name ?? assert.fail() };
}

export function messagesOf(cluster: DataCluster): [number, readonly string[] | undefined] {
  const { node, name } = queueOf(cluster);
  return [node, cluster.agent(node).disk.rows.get(name)];
}

export function enqueue(cluster: DataCluster, ...rows: string[]): void {
  const { node, name } = queueOf(cluster);
  cluster.agent(node).disk.rows.set(name, rows);
}

export async function replicated(t: TestContext, labels = {}, nodes = 3): Promise<ReplicatedCluster> {
  const cluster = await ReplicatedCluster.create(t, {
    labels,
    nodes,
    managers: nodes,
    prepare: (one) => one.deploy('db', ['data', queue]).then(() => enqueue(one, 'first')),
  });
  await cluster.wait(10);
  enqueue(cluster, 'first', 'second');
  await cluster.wait(35);
  return cluster;
}

export async function trashOn(
  cluster: DataCluster,
  node: number,
  field: 'service' | 'name' = 'service',
): Promise<string[] | undefined> {
  let kept: string[] | undefined;
  cluster.agent(node).inAgent(async ({ volumes }) => (kept = (await volumes.trash.list()).map((one) => one[field])));
  await cluster.settle();
  return kept;
}

export async function move(cluster: DataCluster, source: string, node: number): Promise<void> {
  const request = { id: `m${node}`, source, node: `node${node}`, from: '', force: false, cancel: false };
  await moveVolume(cluster.sim.store, request);
  await cluster.sim.clock.advance(20_000);
}
