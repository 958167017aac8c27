import type { InboundResult } from '../../../proto/model/health/host-checks.ts';
import type { Node, ProbeResult } from '../../../proto/model/index.ts';
import { toAppError } from '../../../proto/rpc/error.ts';
import type { Engine } from '../../client/engine.ts';

export type EngineOf = (nodeId: string) => Promise<Engine>;
export type InboundProbe = (address: string, ports: readonly number[]) => Promise<InboundResult>;

/** How often an unanswered port is probed. Probes are repeated because an agent waits only two seconds for a reply. */
const attemptsMax = 3;

/** Probes a new host through the leader's agent. */
export function inboundProbe(nodes: readonly Node[], engineOf: EngineOf): InboundProbe | undefined {
  const leader = nodes.find(({ manager }) => manager?.leader);
  return leader && probeFrom(leader, engineOf, { isListening: false });
}

/**
 * Returns a probe that connects to a host's ports from a node's agent. If nothing listens on the ports yet, a refused connection also
 * counts as open, because it shows that the firewall lets connections in.
 */
export function probeFrom(node: Node, engineOf: EngineOf, { isListening }: { isListening: boolean }): InboundProbe {
  const openOutcomes = isListening ? ['answered'] : ['answered', 'refused'];
  return async (address, ports) => {
    const route = { from: node.description.hostname, address };
    let blockedPorts = ports;
    try {
      const engine = await engineOf(node.id);
      for (let attempt = 0; attempt < attemptsMax && blockedPorts.length > 0; attempt += 1) {
        const body = { container: '', targets: blockedPorts.map((port) => ({ address, port })) };
        const results = await engine.json<ProbeResult[]>('POST', '/tallship/network/probe', { body });
        blockedPorts = blockedPorts.filter((_port, at) => !openOutcomes.includes(results[at]?.outcome ?? ''));
      }
      return { ...route, blockedPorts };
    } catch (error) {
      const { code, message } = toAppError(error);
      if (code === 'cancelled') throw error;
      return { ...route, blockedPorts: [], failure: message };
    }
  };
}
