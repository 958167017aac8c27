import assert from 'node:assert/strict';
import type { Subnet } from '../../proto/gen/tallship/v1/Subnet.ts';
import type { Network } from '../../proto/model/index.ts';
import { AddressPool, describeBounds } from './address-pool.ts';

/** The addresses of an endpoint. A field is empty if the network has no subnet of that family. */
export interface EndpointAddresses {
  readonly ipv4: string;
  readonly ipv6: string;
}

const formerServicesMax = 1000;
const anyAddresses: EndpointAddresses = { ipv4: '', ipv6: '' };

/** The addresses of one network, of all its subnets and both families. */
export class NetworkAddresses {
  readonly name: string;
  /** The slots for which a free address is kept, with the `heldUntilMs` of their claims. */
  readonly owed = new Map<string, number>();
  readonly #pools: readonly AddressPool[];
  readonly #staticAddresses: () => readonly string[];
  /**
   * The virtual IPs of services that have left the network, by service name, oldest first. They are kept only in memory, so a leader change
   * loses them.
   */
  readonly #former = new Map<string, EndpointAddresses>();

  constructor(name: string, subnets: readonly Subnet[], staticAddresses: () => readonly string[]) {
    this.name = name;
    this.#staticAddresses = staticAddresses;
    const isStatic = (address: string): boolean => staticAddresses().includes(address);
    this.#pools = subnets.map((subnet) => new AddressPool(subnet, isStatic));
  }

  get subnets(): Subnet[] {
    return this.#pools.map((pool) => pool.subnet);
  }

  /** The number of allocatable IPv4 addresses, excluding gateways. */
  get size(): number {
    return this.#pools.reduce((sum, pool) => sum + (pool.family === 4 ? pool.size : 0), 0);
  }

  /**
   * Allocates one address for each of the network's families: the requested address, or else a free one. Returns an error message on
   * failure. `slot` is the key of the slot that asks, if any.
   */
  take(request: EndpointAddresses = anyAddresses, slot?: string): EndpointAddresses | string {
    const problem = this.#conflictOf(request.ipv4) ?? this.#conflictOf(request.ipv6) ?? this.shortage(request, slot);
    if (problem !== undefined) return problem;
    this.reserve(request);
    return { ipv4: request.ipv4 || this.#takeFamily(4), ipv6: request.ipv6 || this.#takeFamily(6) };
  }

  /** Says that the network is full, if it has no free address for the request beyond those that it owes to other slots. */
  shortage(request: EndpointAddresses = anyAddresses, slot = ''): string | undefined {
    const statics = new Set(this.#staticAddresses());
    for (const [family, wanted] of [
      [4, request.ipv4],
      [6, request.ipv6],
    ] as const) {
      const pools = this.#pools.filter((pool) => pool.family === family);
      const isFree = (address: string): boolean => pools.some((pool) => pool.isFree(address));
      if (pools.length === 0 || (wanted !== '' && (statics.has(wanted) || !isFree(wanted)))) continue;
      const size = pools.reduce((sum, pool) => sum + pool.size, 0);
      const free = pools.reduce((sum, pool) => sum + pool.freeCount, 0) - [...statics].filter(isFree).length;
      if (this.#isLeftFor(slot, free)) continue;
      const subnets = pools.map((pool) => describeBounds(pool.subnet)).join(', ');
      return `network ${this.name} has no free address: all ${size} of ${subnets} are in use`;
    }
    return undefined;
  }

  #isLeftFor(slot: string, free: number): boolean {
    if (free > this.owed.size) return true;
    const own = this.owed.get(slot);
    return free > 0 && own !== undefined && free > [...this.owed.values()].filter((other) => other > own).length;
  }

  #conflictOf(address: string): string | undefined {
    if (address === '') return undefined;
    const answers = this.#pools.map((pool) => pool.isUsed(address)).filter((isUsed) => isUsed !== undefined);
    const subnets = this.#pools.map((pool) => pool.subnet.cidr).join(', ');
    if (answers.length === 0) return `address ${address} is not in a subnet of network ${this.name} (${subnets})`;
    if (!answers.includes(true)) return undefined;
    return `address ${address} of network ${this.name} is in use or was just released; choose fixed addresses outside the network's ip_range`;
  }

  reserve({ ipv4, ipv6 }: EndpointAddresses): void {
    for (const pool of this.#pools) pool.reserve(pool.family === 4 ? ipv4 : ipv6);
  }

  release({ ipv4, ipv6 }: EndpointAddresses): void {
    for (const pool of this.#pools) pool.release(pool.family === 4 ? ipv4 : ipv6);
  }

  rememberVirtual(service: string, { ipv4, ipv6 }: EndpointAddresses): void {
    this.#former.delete(service);
    this.#former.set(service, { ipv4, ipv6 });
    const [oldest = ''] = this.#former.keys();
    if (this.#former.size > formerServicesMax) this.#former.delete(oldest);
  }

  formerVirtual(service: string): EndpointAddresses | undefined {
    return this.#former.get(service);
  }

  #takeFamily(family: 4 | 6): string {
    const pools = this.#pools.filter((pool) => pool.family === family);
    if (pools.length === 0) return '';
    for (const pool of pools) {
      const address = pool.take();
      if (address !== undefined) return address;
    }
    return assert.fail(`network ${this.name} has fewer free addresses than it counts`);
  }
}

/** Whether the cluster allocates the network's addresses, as it does for overlays, and for macvlan with an explicit subnet. */
export function isCoordinated({ spec }: Network): boolean {
  return spec.driver === 'overlay' || (spec.driver === 'macvlan' && spec.subnets.length > 0);
}
