import type { NodeNetwork } from '../../../proto/gen/tallship/v1/NodeNetwork.ts';
import { canonical, type Family } from '../ip.ts';

/** PURE. The names and addresses at the two ends of a detour. */

/** The way around the dead link to a peer. */
export interface Detour {
  readonly nodeId: string;
  /** True if it replaces the path through WireGuard, and so takes two such paths. */
  readonly encrypted: boolean;
  /** The ID of the node that forwards the packets. */
  readonly viaId: string;
}

export const detourDevice = 'ts-detour';
/** The VNIs of the two legs of a detour. They lie below those of the routing mesh and of the agent's test for VXLAN support. */
export const detourVnis = { toTransit: 0xfffffc, toEnd: 0xfffffd } as const;

/** A node's address on `detourDevice`. The IPv4 addresses come from the reserved 240.0.0.0/4. */
export function detourAddressOf({ number }: NodeNetwork, family: Family): string {
  return family === 'ipv4'
    ? `247.85.${number >> 8}.${number & 0xff}`
    : canonical(`fd74:7364:6574::${number.toString(16)}`);
}

export function detourMacOf({ number }: NodeNetwork): string {
  return `02:74:73:01${number.toString(16).padStart(4, '0').replaceAll(/../g, ':$&')}`;
}

export function findDetour(
  detours: readonly Detour[] | undefined,
  { nodeId, encrypted }: Omit<Detour, 'viaId'>,
): Detour | undefined {
  return detours?.find((detour) => detour.nodeId === nodeId && detour.encrypted === encrypted);
}
