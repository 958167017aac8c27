import type { Reconciler } from '../../../proto/base/index.ts';
import type { PublishedService } from '../../../proto/gen/tallship/v1/PublishedService.ts';
import { publishes } from '../../../proto/model/network/port-range.ts';
import { Netlink, deleteConntrackEntries, provokeResets, type ConntrackEntry } from '../../host/index.ts';
import type { Context } from '../context.ts';
import { canonical } from '../ip.ts';
import { encryptsAll, peersById } from '../namespaces/host-plan.ts';
import { startReconciler } from '../start-reconciler.ts';
import type { LostNodes } from './lost-nodes.ts';
import { servedElsewhere } from './plan.ts';
import { socketOf } from './socket-ends.ts';

/** A service whose published ports this host may have forwarded to a node that is now lost. */
interface LostTarget {
  readonly key: string;
  /** The node's addresses in the routing mesh. */
  readonly addresses: readonly string[];
  readonly ports: PublishedService['ports'];
}

/** Resets the TCP connections that this host forwards through the routing mesh to a lost node, once another node serves their port. */
export class MeshConnections {
  readonly #context: Context;
  readonly #lostNodes: LostNodes;
  readonly #reconciler: Reconciler;
  #sweptKeys: ReadonlySet<string> = new Set();

  constructor(context: Context, lostNodes: LostNodes) {
    const { published, cluster, peers } = context.model.changes;
    this.#context = context;
    this.#lostNodes = lostNodes;
    this.#reconciler = startReconciler(context, 'failed to reset the connections to published ports of a lost node', {
      inputs: [lostNodes.changes, published, cluster, peers],
      reconcile: () => this.#reconcile(),
    });
  }

  stop(): void {
    void this.#reconciler.stop();
  }

  #targets(): LostTarget[] {
    const cluster = this.#context.model.cluster();
    return this.#lostNodes.ids(encryptsAll(cluster)).flatMap((nodeId) => {
      const { ingressIpv4 = '', ingressIpv6 = '' } = peersById(cluster.peers).get(nodeId)?.network ?? {};
      const addresses = [ingressIpv4, ingressIpv6].filter(Boolean).map(canonical);
      return servedElsewhere(cluster.published, nodeId).map(({ serviceId, ports }) => ({
        key: `${nodeId} ${serviceId}`,
        addresses,
        ports: ports.filter(({ protocol }) => protocol === 'TCP'),
      }));
    });
  }

  async #reconcile(): Promise<void> {
    const targets = this.#targets();
    const added = targets.filter(({ key }) => !this.#sweptKeys.has(key));
    if (added.length > 0) {
      // Wait for the rules, so that no further connection is forwarded to the node.
      await this.#context.firewall.applied();
      using netlink = Netlink.open(undefined, 'netfilter');
      const isLost = (entry: ConntrackEntry): boolean => added.some((target) => leadsTo(entry, target));
      const deleted = await deleteConntrackEntries(netlink, isLost, 'all');
      // A client that is still connecting now reaches another node. One that has seen the task close may have data left to read.
      provokeResets(
        deleted
          .filter(({ isOpen }) => isOpen)
          .map(({ destination, port, source, sourcePort }) => ({
            address: destination,
            port,
            peer: source,
            peerPort: sourcePort,
          })),
      );
    }
    this.#sweptKeys = new Set(targets.map(({ key }) => key));
  }
}

function leadsTo(entry: ConntrackEntry, { addresses, ports }: LostTarget): boolean {
  if (!addresses.includes(entry.replySource) || entry.destination === entry.replySource) return false;
  return socketOf(entry, true).some(({ peerPort }) => ports.some((range) => publishes(range, peerPort)));
}
