import { AppError } from '../../../proto/rpc/error.ts';
import type { ApiContext } from '../context.ts';
import { bindRoutes, type Routes } from '../http/bind-routes.ts';
import { anyScope } from '../scope-rules.ts';
import { ping, showInfo } from '../system.ts';
import type { Cluster } from './cluster.ts';
import { showCluster } from './swarm-spec.ts';
import { describeRoot } from './trust.ts';

/** `/info` and `/_ping`, with this host's cluster state. */
export function infoRoutes(cluster: Cluster, context: ApiContext): Routes {
  return bindRoutes(cluster, {
    'GET /_ping read-only': [anyScope, (_, exchange) => ping(exchange, stateOf(cluster))],
    'HEAD /_ping': (_, exchange) => ping(exchange, stateOf(cluster)),
    // Returns the cluster ID. Unlike `/info`, this route needs no leader and also works on workers.
    'GET /tallship/cluster': ({ member }, exchange) => exchange.send(200, { ID: member?.clusterId ?? '' }),
    'GET /info read-only': async (_, exchange) => {
      const Swarm = await describe(cluster);
      exchange.send(200, { ...showInfo(context, exchange.version), ...(Swarm && { Swarm }) });
    },
  });
}

function stateOf({ member, lockReason }: Cluster): string {
  if (lockReason !== undefined) return 'locked';
  if (member === undefined) return 'inactive';
  return `active/${member.role === 'manager' ? 'manager' : 'worker'}`;
}

/** How long `/info` waits for the managers. It is short, because `docker info` must also respond without a quorum. */
const waitLimitMs = 3000;

/** The `Swarm` section of `docker info`, or undefined if this host is not in a cluster. */
async function describe(cluster: Cluster): Promise<object | undefined> {
  const { member, lockReason, conditions, inconclusiveTests } = cluster;
  if (lockReason !== undefined) {
    const unknown = { NodeID: '', NodeAddr: '', ControlAvailable: false, RemoteManagers: null };
    return { ...unknown, LocalNodeState: 'locked', Error: lockReason };
  }
  if (member === undefined) return undefined;
  const base = {
    NodeID: member.nodeId,
    NodeAddr: member.advertiseAddress,
    LocalNodeState: 'active',
    ControlAvailable: member.role === 'manager',
    Error: '',
    RemoteManagers: member.managers.map((Addr) => ({ NodeID: '', Addr })),
    // Docker has no such keys. `doctor` reads them, because a sick host may have no manager to ask.
    ...(conditions.length > 0 && { Conditions: conditions }),
    ...(inconclusiveTests.length > 0 && { InconclusiveTests: inconclusiveTests }),
  };
  if (member.role !== 'manager') return base;
  const options = { timeoutMs: waitLimitMs };
  try {
    const [stored, nodes] = await Promise.all([
      cluster.find('CLUSTER', '', options),
      cluster.list('NODE', {}, options),
    ]);
    const managers = nodes.filter((node) => node.manager !== undefined);
    return {
      ...base,
      RemoteManagers: managers.map(({ id, manager }) => ({ NodeID: id, Addr: manager?.address ?? '' })),
      Nodes: nodes.length,
      Managers: managers.length,
      Cluster: showCluster(stored, await describeRoot(stored.rootCertificate)),
    };
  } catch (error) {
    return { ...base, Error: error instanceof AppError ? error.message : 'the managers are not responding' };
  }
}
