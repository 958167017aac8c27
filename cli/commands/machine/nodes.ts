/** How commands reach the machines that are nodes of the current cluster. */
import type { Node } from '../../../proto/model/index.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import type { Control } from '../../client/control.ts';
import type { Context } from '../../context.ts';
import { callOrRefuse } from '../../legacy/managers.ts';
import { destinationOf, type Login } from '../../machine/host.ts';
import { LoginStore, noLoginFor } from '../../machine/logins.ts';
import type { RebootCluster } from '../../machine/rolling/rolling-reboot.ts';
import { fetchUnlockKey } from '../cluster/lock.ts';
import { localNodeId } from '../shared/nodes.ts';
import { requireCluster } from './add.ts';

/** Finds a node by hostname, node ID or recorded SSH destination. */
export async function findNode(context: Context, reference: string): Promise<Node> {
  const logins = new LoginStore(context.io).inContext(context.target.name);
  const saved = logins.find((login) => destinationOf(login) === reference);
  return (await requireCluster(context)).get('NODE', saved?.nodeId ?? reference);
}

/** Pairs each node with its saved SSH login, sorted by hostname. Throws if any node other than the local host has no login. */
export async function withLogins(
  context: Context,
  nodes: readonly Node[],
): Promise<{ node: Node; login: Login | undefined }[]> {
  const logins = new LoginStore(context.io);
  const unrecorded = nodes.filter(({ id }) => logins.get(id) === undefined);
  const localId = context.isRemote || unrecorded.length === 0 ? undefined : await localNodeId(context);
  const unknown = unrecorded.filter(({ id }) => id !== localId);
  if (unknown.length > 0) throw new AppError('failedPrecondition', unknown.map(noLoginFor).join('\n'));
  return nodes
    .toSorted((a, b) => a.description.hostname.localeCompare(b.description.hostname))
    .map((node) => ({ node, login: logins.get(node.id) }));
}

export function clusterOf(context: Context): RebootCluster {
  const control = (): Promise<Control> => requireCluster(context);
  return {
    nodes: async () => (await control()).list('NODE'),
    services: async () => (await control()).list('SERVICE'),
    tasks: async () => (await control()).list('TASK'),
    ping: async (nodeId) => (await context.engine(nodeId)).json('GET', '/version'),
    copies: async () => (await callOrRefuse(await control(), 'listVolumes', {})).copies,
    async unlockKey() {
      const [cluster] = await (await control()).list('CLUSTER');
      return cluster?.spec.autolock ? fetchUnlockKey(await context.managerEngine()) : '';
    },
  };
}
