import type { Subnet } from '../../proto/gen/tallship/v1/Subnet.ts';
import { formatAddress, parseAddress, parseCidr, sizeOf, type Cidr, type Family } from '../../proto/model/index.ts';
import { NumberPool } from './number-pool.ts';

/** The most addresses that are allocated from one subnet, which bounds an IPv6 subnet. */
const addressesMax = 2 ** 32;

/** The free addresses of one subnet. An allocation takes constant time. */
export class AddressPool {
  readonly subnet: Subnet;
  readonly family: Family;
  /** The number of addresses that can be allocated, which leaves out the gateway. */
  readonly size: number;
  readonly #cidr: Cidr;
  readonly #offsets: NumberPool;
  readonly #isStatic: (address: string) => boolean;

  /**
   * `subnet` must be valid and have a gateway. An address for which `isStatic` is true is allocated only when it is requested explicitly.
   */
  constructor(subnet: Subnet, isStatic: (address: string) => boolean) {
    const cidr = parseCidr(subnet.cidr);
    if (cidr === undefined) throw new RangeError(`"${subnet.cidr}" is not a valid subnet`);
    this.subnet = subnet;
    this.family = cidr.family;
    this.#cidr = cidr;
    this.#isStatic = isStatic;
    const range = parseCidr(subnet.range) ?? cidr;
    const start = range.base - cidr.base;
    const end = start + sizeOf(range) - 1n;
    // The first address is the network address (in IPv6, subnet-router anycast), and IPv4's last is for broadcast.
    const last = sizeOf(cidr) - (cidr.family === 4 ? 2n : 1n);
    const highest = Math.min(Number(end < last ? end : last), Number(start) + addressesMax);
    this.#offsets = new NumberPool(Math.max(Number(start), 1), highest);
    if (subnet.gateway !== '') this.reserve(subnet.gateway);
    this.size = this.freeCount;
  }

  /** Allocates the next free address that is not static. Returns undefined if there is none. */
  take(): string | undefined {
    const passedOver: string[] = [];
    let address = this.#takeNext();
    for (; address !== undefined && this.#isStatic(address); address = this.#takeNext()) passedOver.push(address);
    for (const skipped of passedOver) this.release(skipped);
    return address;
  }

  #takeNext(): string | undefined {
    const offset = this.#offsets.take();
    if (offset === undefined) return undefined;
    return formatAddress({ family: this.family, value: this.#cidr.base + BigInt(offset) });
  }

  /** Whether the address is allocated or reserved. Returns undefined for an address outside this subnet. */
  isUsed(address: string): boolean | undefined {
    const offset = this.#offsetOf(address);
    return offset === undefined ? undefined : this.#offsets.isUsed(offset);
  }

  /** Whether the address is unused and lies in the range that is allocated dynamically. */
  isFree(address: string): boolean {
    const offset = this.#offsetOf(address);
    return offset !== undefined && this.#offsets.isFree(offset);
  }

  reserve(address: string): void {
    const offset = this.#offsetOf(address);
    if (offset !== undefined) this.#offsets.reserve(offset);
  }

  release(address: string): void {
    const offset = this.#offsetOf(address);
    if (offset !== undefined) this.#offsets.release(offset);
  }

  get freeCount(): number {
    return this.#offsets.size - this.#offsets.usedCount;
  }

  #offsetOf(text: string): number | undefined {
    const address = parseAddress(text);
    if (address === undefined || address.family !== this.family) return undefined;
    const offset = address.value - this.#cidr.base;
    return offset >= 0n && offset < sizeOf(this.#cidr) ? Number(offset) : undefined;
  }
}

/** Names the addresses that can be allocated from a subnet, for an error that they have run out. */
export const describeBounds = ({ cidr, range }: Subnet): string => (range === '' ? cidr : `the ip_range ${range}`);

/** Names the setting that limits how many addresses the subnets provide. */
export const limitOf = (subnets: readonly Subnet[]): string =>
  subnets.some(({ range }) => range !== '') ? 'ip_range' : 'subnet';
