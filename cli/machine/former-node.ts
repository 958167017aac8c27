import { command } from '../../proto/base/text/command-line.ts';
import type { Node } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { nodeIdOf, type Facts } from './checks/facts.ts';
import type { Host } from './host.ts';

/**
 * Whether the host was removed from this cluster while it was unreachable, so that it still considers itself a member. Throws if it is in
 * another cluster.
 */
export async function isFormerNode(
  host: Pick<Host, 'name' | 'run'>,
  facts: Facts,
  cluster: { readonly id: string; readonly nodes: readonly Node[] },
): Promise<boolean> {
  if (nodeIdOf(facts) === undefined || cluster.nodes.some(({ id }) => id === nodeIdOf(facts))) return false;
  const known = await host.run(String.raw`tsctl info --format '{{json .Swarm.RemoteManagers}}'
    printf 'GET /tallship/cluster HTTP/1.0\r\n\r\n' | tsctl system dial-stdio || true`);
  const knows = (value: string): boolean => known.includes(JSON.stringify(value));
  // Require a known manager as well as the cluster's ID. A cluster that was restored on other hosts may have the original's ID, but has
  // none of its managers.
  if (knows(cluster.id) && cluster.nodes.some(({ manager }) => manager && knows(manager.address))) return true;
  const problem = `${host.name} belongs to another cluster, or was removed from this one`;
  throw new AppError('failedPrecondition', `${problem}; run \`tsctl cluster leave\` on it first`);
}

/** Advice on the nodes that are down and have the hostname or address of node `id`, as happens when a host is reinstalled and added again. */
export function formerNodeAdvice(nodes: readonly Node[], id: string, destination: string): string[] {
  const current = nodes.find((node) => node.id === id);
  return nodes.flatMap(({ id: formerId, description: { hostname }, status }) => {
    const isSame = hostname === current?.description.hostname || status.address === current?.status.address;
    if (formerId === id || !isSame || status.state !== 'DOWN' || status.hasLeft === true) return [];
    const replace = command('machine', 'replace', formerId, destination);
    return `A former node ${hostname} with this name or address is down. To take over its role and labels, and remove it, run ${replace}.`;
  });
}
