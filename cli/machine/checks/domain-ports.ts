import { ingressPorts } from '../../../proto/model/routes/ingress-settings.ts';
import { unchecked, type Finding, type Verdict } from '../../../proto/model/health/host-checks.ts';
import type { Layout } from './examine.ts';
import { probeFrom, type EngineOf } from './inbound.ts';

/**
 * Connects to a node's proxy from another node. The host's firewall filters these ports, unlike published ones. A closed port is only a
 * warning, because the firewall may admit nothing but a load balancer. There is no finding for a node that serves no domains.
 */
export async function checkDomainPorts(layout: Layout, nodeId: string, engineOf: EngineOf): Promise<Finding[]> {
  const proxy = layout.ingressNodes?.find(({ id }) => id === nodeId);
  const finding = (status: Verdict['status'], detail: string): Finding[] => [{ check: 'domains', status, detail }];
  if (proxy?.state === 'failed') return finding('warning', proxy.error);
  if (proxy?.state !== 'serving' && proxy?.state !== 'updating') return [];
  const peers = layout.nodes.filter(({ id, status }) => id !== nodeId && status.state === 'READY');
  const peer = peers.find(({ manager }) => manager?.leader) ?? peers[0];
  if (peer === undefined) return finding('warning', 'not tested: no other node can test the firewall');
  const probe = probeFrom(peer, engineOf, { isListening: proxy.state === 'serving' });
  const { blockedPorts, failure } = await probe(proxy.address, ingressPorts);
  const { hostname } = peer.description;
  if (failure !== undefined)
    return [{ check: 'domains', ...unchecked(`${hostname} cannot probe the proxy: ${failure}`) }];
  if (blockedPorts.length === 0) return finding('ok', `the proxy is reachable from ${hostname}`);
  const remedy = `allow inbound ${blockedPorts.join(',')}/tcp in this host's firewall`;
  return finding('warning', `${hostname} cannot reach the proxy (${proxy.address}): ${remedy}`);
}
