import type { Node, Observation } from '../../proto/model/index.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import type { Context } from '../context.ts';
import { mapLimited } from './map-limited.ts';
import type { Host, Topology } from './model.ts';
import type { Workloads } from './workloads.ts';

const concurrentHosts = 128;

/** What all hosts see of the network in their kernels; this host alone outside of a cluster. */
export async function collectTopology(context: Context): Promise<Topology> {
  if (!context.hasManager) return { hosts: [await observeHost(context, 'this host', '', undefined)], services: {} };
  const control = await context.control();
  const [nodes, services] = await Promise.all([control.list('NODE'), control.list('SERVICE')]);
  const hosts = present(nodes).toSorted((a, b) => a.description.hostname.localeCompare(b.description.hostname));
  const names = services.flatMap(({ spec, virtualAddresses }) =>
    virtualAddresses.flatMap(({ ipv4, ipv6 }) =>
      [ipv4, ipv6].filter((address) => address !== '').map((address) => [address, spec.name]),
    ),
  );
  return {
    hosts: await mapLimited(hosts, concurrentHosts, async (node) => ({
      ...(await observeNode(context, node)),
      nodeId: node.id,
    })),
    services: Object.fromEntries(names) as Record<string, string>,
  };
}

export async function collectWorkloads(context: Context): Promise<Workloads> {
  if (!context.hasManager) return { services: [], tasks: [], networks: [] };
  const control = await context.control();
  const [services, tasks, networks] = await Promise.all([
    control.list('SERVICE'),
    control.list('TASK'),
    control.list('NETWORK'),
  ]);
  return { services, tasks, networks };
}

/** A host that has left and joined again counts as it is now: its name must not lead to what it was. */
function present(nodes: readonly Node[]): Node[] {
  const isUp = ({ status }: Node): boolean => status.state !== 'DOWN';
  const up = new Set(nodes.filter(isUp).map(({ description }) => description.hostname));
  return nodes.filter((node) => isUp(node) || !up.has(node.description.hostname));
}

async function observeNode(context: Context, { id, description, status }: Node): Promise<Host> {
  const { hostname: name } = description;
  if (status.state === 'DOWN') return { name, address: status.address, seen: { error: 'the node is down' } };
  return observeHost(context, name, status.address, id);
}

/** A host that does not answer is part of the picture, not a reason to show none. */
async function observeHost(context: Context, name: string, address: string, node: string | undefined): Promise<Host> {
  try {
    const engine = await context.engine(node);
    return { name, address, seen: await engine.json<Observation>('GET', '/tallship/network') };
  } catch (error) {
    return { name, address, seen: { error: toAppError(error).message } };
  }
}
