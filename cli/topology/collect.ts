import type { Node, Observation } from '../../proto/model/index.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import type { Context } from '../context.ts';
import { isVersion1Observer } from '../legacy/observations.ts';
import type { Host, Topology } from './model.ts';
import { Schedule } from './schedule.ts';
import { noWorkloads, type Workloads } from './workloads.ts';

const concurrentHosts = 128;

/** The network state in every node's kernel; outside a cluster, only the target host's. */
export async function collectTopology(context: Context, schedule: Schedule = new Schedule()): Promise<Topology> {
  if (!context.hasManager) return { hosts: [await observeHost(context, undefined)], services: {} };
  const control = await context.control();
  const [nodes, services] = await Promise.all([control.list('NODE'), control.list('SERVICE')]);
  const hosts = present(nodes).toSorted((a, b) => a.description.hostname.localeCompare(b.description.hostname));
  const names = services.flatMap(({ spec, virtualAddresses }) =>
    virtualAddresses.flatMap(({ ipv4, ipv6 }) =>
      [ipv4, ipv6].filter((address) => address !== '').map((address) => [address, spec.name]),
    ),
  );
  return {
    hosts: await schedule.runApart('reading nodes', hosts, concurrentHosts, async (node) => ({
      ...(await observeHost(context, node)),
      nodeId: node.id,
    })),
    services: Object.fromEntries(names) as Record<string, string>,
  };
}

export async function collectWorkloads(context: Context): Promise<Workloads> {
  if (!context.hasManager) return noWorkloads;
  const control = await context.control();
  const [services, tasks, networks, [cluster]] = await Promise.all([
    control.list('SERVICE'),
    control.list('TASK'),
    control.list('NETWORK'),
    control.list('CLUSTER'),
  ]);
  return { services, tasks, networks, cluster };
}

/** Removes the former nodes of a host that has left the cluster and rejoined, and keeps only its current node. */
function present(nodes: readonly Node[]): Node[] {
  const isUp = ({ status }: Node): boolean => status.state !== 'DOWN';
  const up = new Set(nodes.filter(isUp).map(({ description }) => description.hostname));
  return nodes.filter((node) => isUp(node) || !up.has(node.description.hostname));
}

/**
 * Asks a node's agent for its network state, or the target host's agent if `node` is undefined. A host that does not answer is reported
 * with its error.
 */
async function observeHost(context: Context, node: Node | undefined): Promise<Host> {
  const host = { name: node?.description.hostname ?? 'this host', address: node?.status.address ?? '' };
  if (node?.status.state === 'DOWN') return { ...host, seen: { error: 'the node is down' } };
  try {
    const seen = await (await context.engine(node?.id)).json<Observation>('GET', '/tallship/network');
    return { ...host, seen, ...(isVersion1Observer(node, seen) && { isVersion1: true }) };
  } catch (error) {
    return { ...host, seen: { error: toAppError(error).message } };
  }
}
