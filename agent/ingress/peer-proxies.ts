import { isIPv4 } from 'node:net';
import type { NetworkEndpoint } from '../../proto/gen/tallship/v1/NetworkEndpoint.ts';
import { proxyEndpointId } from '../../proto/model/routes/ingress-nodes.ts';
import { proxySandboxId, type NetworkModel } from '../network/index.ts';
import { peersMax } from './proxy/index.ts';

/**
 * The addresses of the proxies that this one asks whether they are fit. They are those of the next nodes in the node list, so that each
 * proxy is asked by only a few. A proxy behind a dead link is chosen last.
 */
export function peerProxiesOf(model: Pick<NetworkModel, 'nodeId' | 'nodes' | 'states' | 'sandboxes'>): string[] {
  const { nodes, states, sandboxes } = model;
  const networkIds = sandboxes.get(proxySandboxId)?.endpoints.map(({ endpoint }) => endpoint.networkId) ?? [];
  const position = nodes.findIndex(({ nodeId }) => nodeId === model.nodeId);
  const reachable: NetworkEndpoint[] = [];
  const unreachable: NetworkEndpoint[] = [];
  for (const { nodeId } of [...nodes.slice(position + 1), ...nodes.slice(0, Math.max(position, 0))]) {
    const paths = networkIds.flatMap((networkId) => {
      const index = states.get(networkId);
      const endpoint = index?.endpoints.get(proxyEndpointId(nodeId, networkId));
      // Check the address, because it is written into HAProxy's configuration.
      return index && endpoint && isIPv4(endpoint.ipv4) ? { endpoint, isReachable: index.isReachable(endpoint) } : [];
    });
    const path = paths.find(({ isReachable }) => isReachable) ?? paths[0];
    if (path !== undefined) (path.isReachable ? reachable : unreachable).push(path.endpoint);
    if (reachable.length === peersMax) break;
  }
  return [...reachable, ...unreachable].slice(0, peersMax).map(({ ipv4 }) => ipv4);
}
