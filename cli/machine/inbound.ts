import type { Node, ProbeResult } from '../../proto/model/index.ts';
import { toAppError } from '../../proto/rpc/error.ts';
import type { Engine } from '../client/engine.ts';

/** What a manager found when it connected to a host. */
export interface InboundResult {
  readonly manager: string;
  readonly address: string;
  readonly blockedPorts: readonly number[];
  /** Why the manager could not try. */
  readonly failure?: string;
}

export type InboundProbe = (address: string, ports: readonly number[]) => Promise<InboundResult>;

/** An agent waits only two seconds for a reply. */
const attemptsMax = 3;

/** Probes through the leader's agent. Nothing listens on a new host yet, so a refusal counts as an open port. */
export function inboundProbe(
  nodes: readonly Node[],
  engineOf: (nodeId: string) => Promise<Engine>,
): InboundProbe | undefined {
  const leader = nodes.find(({ manager }) => manager?.leader);
  if (leader === undefined) return undefined;
  return async (address, ports) => {
    const route = { manager: leader.description.hostname, address };
    let blockedPorts = ports;
    try {
      const engine = await engineOf(leader.id);
      for (let attempt = 0; attempt < attemptsMax && blockedPorts.length > 0; attempt += 1) {
        const body = { container: '', targets: blockedPorts.map((port) => ({ address, port })) };
        const results = await engine.json<ProbeResult[]>('POST', '/tallship/network/probe', { body });
        blockedPorts = blockedPorts.filter(
          (_port, at) => !['answered', 'refused'].includes(results[at]?.outcome ?? ''),
        );
      }
      return { ...route, blockedPorts };
    } catch (error) {
      const { code, message } = toAppError(error);
      if (code === 'cancelled') throw error;
      return { ...route, blockedPorts: [], failure: message };
    }
  };
}
