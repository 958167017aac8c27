import { innerSubnets, substitutedBy } from '../gateway/addresses.ts';
import { canonical, isAddress } from '../ip.ts';
import { MultiIndex } from '../multi-index.ts';
import type { AddedAddress, NetworkIndex } from '../network-index.ts';
import type { NetworkRecord } from '../records.ts';

/** PURE. The claims by which hosts tell each other of added addresses, and the choice between several claims to one address. */

export interface Claim extends AddedAddress {
  /** False if the container has removed the address. */
  readonly isHeld: boolean;
}

/** IEEE 802's first EtherType for local use, and its group for the nearest bridge. No bridge forwards that group to or from a container. */
export const claimFrames = { etherType: 0x88b5, group: '01:80:c2:00:00:0e' };
/** How often a host repeats its claims. */
export const claimPeriodMs = 1000;
/** The most added addresses of one interface that count. The filter for that many fits into the 4,096 instructions of classic BPF. */
export const addedAddressesMax = 32;
/** A claim yields to another that was heard this much later. */
const silenceMs = 3.5 * claimPeriodMs;

export const encodeClaim = ({ isHeld, endpointId, address }: Claim): Buffer =>
  Buffer.from(`${isHeld ? 'hold' : 'drop'} ${endpointId} ${address}\n`);

export function decodeClaim(payload: Buffer): Claim | undefined {
  const [, verb, endpointId = '', address = ''] = /^(hold|drop) (\S+) (\S+)\n/.exec(payload.toString('latin1')) ?? [];
  return isAddress(address) ? { isHeld: verb === 'hold', endpointId, address: canonical(address) } : undefined;
}

/** Whether an address belongs to a task, to a service or to the gateway. */
export function isAllocated(network: NetworkRecord, index: NetworkIndex, address: string): boolean {
  return (
    index.endpointAt(address) !== undefined ||
    index.servicesByAddress.has(address) ||
    index.servicesByStaticAddress.has(address) ||
    substitutedBy(address) !== undefined ||
    innerSubnets(network).some(({ gateway }) => gateway !== '' && canonical(gateway) === address)
  );
}

interface HeardClaim extends AddedAddress {
  heardAtMs: number;
}

/** The claims that one host has heard on one network. They do not expire, so an address keeps working while its holder's agent is down. */
export class Claims {
  /** Each list has the oldest claim first. */
  readonly #byAddress = new Map<string, readonly HeardClaim[]>();
  readonly #byEndpoint = new MultiIndex<HeardClaim>(({ endpointId }) => [endpointId]);

  addresses(): string[] {
    return [...this.#byAddress.keys()];
  }

  hear({ address, endpointId, isHeld }: Claim, nowMs: number): void {
    const claims = this.#byAddress.get(address) ?? [];
    const known = claims.find((one) => one.endpointId === endpointId);
    if (!isHeld) this.retain(address, (id) => id !== endpointId);
    else if (known !== undefined) known.heardAtMs = nowMs;
    else if (this.#byEndpoint.get(endpointId).length < addedAddressesMax) {
      const claim = { address, endpointId, heardAtMs: nowMs };
      this.#byAddress.set(address, [...claims, claim]);
      this.#byEndpoint.replace(undefined, claim);
    }
  }

  /** Forgets the claims to an address, except those of the endpoints that `isKept` selects. */
  retain(address: string, isKept: (endpointId: string) => boolean): void {
    const { kept = [], lost = [] } = Object.groupBy(this.#byAddress.get(address) ?? [], ({ endpointId }) =>
      isKept(endpointId) ? 'kept' : 'lost',
    );
    for (const claim of lost) this.#byEndpoint.replace(claim, undefined);
    if (kept.length === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, kept);
  }

  /** The endpoint that added the address last, unless its host has gone silent and another one has not. */
  holderOf(address: string): string | undefined {
    const claims = this.#byAddress.get(address) ?? [];
    const latestMs = Math.max(...claims.map(({ heardAtMs }) => heardAtMs));
    return claims.findLast(({ heardAtMs }) => latestMs - heardAtMs < silenceMs)?.endpointId;
  }
}
