import type { Subnet } from '../../proto/gen/tallship/v1/Subnet.ts';
import type { Network } from '../../proto/model/index.ts';
import { AddressPool } from './address-pool.ts';

/** One place in a network; a family that the network lacks is empty. */
export interface EndpointAddresses {
  readonly ipv4: string;
  readonly ipv6: string;
}

/** The addresses of one network, of all its subnets and both families. */
export class NetworkAddresses {
  readonly name: string;
  readonly #pools: readonly AddressPool[];

  constructor(name: string, subnets: readonly Subnet[], isPromised: (address: string) => boolean) {
    this.name = name;
    this.#pools = subnets.map((subnet) => new AddressPool(subnet, isPromised));
  }

  get subnets(): Subnet[] {
    return this.#pools.map((pool) => pool.subnet);
  }

  /** One free address of each family that the network has, those asked for where some are, or a sentence that says why there is none. */
  take(request: EndpointAddresses = { ipv4: '', ipv6: '' }): EndpointAddresses | string {
    const refusal = this.#refusalOf(request.ipv4) ?? this.#refusalOf(request.ipv6);
    if (refusal !== undefined) return refusal;
    this.reserve(request);
    const place = { ipv4: request.ipv4 || this.#takeOf(4), ipv6: request.ipv6 || this.#takeOf(6) };
    if (place.ipv4 !== undefined && place.ipv6 !== undefined) return { ipv4: place.ipv4, ipv6: place.ipv6 };
    const missing = place.ipv4 === undefined ? 4 : 6;
    this.release({ ipv4: place.ipv4 ?? '', ipv6: place.ipv6 ?? '' });
    const full = this.#pools.filter((pool) => pool.family === missing);
    const subnets = full.map((pool) => pool.subnet.cidr).join(', ');
    const used = full.reduce((sum, pool) => sum + pool.usedCount, 0);
    return `network ${this.name} has no free address: all ${used} of ${subnets} are in use; use a network with a larger subnet`;
  }

  #refusalOf(address: string): string | undefined {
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

  #takeOf(family: 4 | 6): string | undefined {
    const pools = this.#pools.filter((pool) => pool.family === family);
    if (pools.length === 0) return '';
    for (const pool of pools) {
      const address = pool.take();
      if (address !== undefined) return address;
    }
    return undefined;
  }
}

/**
 * Whether the cluster gives out the network's addresses: for overlays, and for a macvlan whose subnet the user has named. Others are
 * each host's own matter.
 */
export function isCoordinated({ spec }: Network): boolean {
  return spec.driver === 'overlay' || (spec.driver === 'macvlan' && spec.subnets.length > 0);
}
