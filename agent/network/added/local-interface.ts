import type { Clock } from '../../../proto/base/index.ts';
import { isEqual } from '../../../proto/model/index.ts';
import {
  Netlink,
  addFilterHooks,
  addressBytes,
  dropFrames,
  multicastGroup,
  removeFilterHooks,
} from '../../host/index.ts';
import type { FramePattern } from '../../host/index.ts';
import { flushNeighbours } from '../containers/attach.ts';
import { innerOf } from '../gateway/addresses.ts';
import { canonical, familyOf } from '../ip.ts';
import { arp, byteAt, ipv6, protocols } from '../multicast/frame-patterns.ts';
import { readAddresses, readLinkIndex, readLinks } from '../namespaces/kernel.ts';
import { overlayBridge } from '../namespaces/overlay-plan.ts';
import { addressesOf, withoutPrefixLength, type EndpointRecord } from '../records.ts';
import { kernelChanges } from '../start-reconciler.ts';
import { addedAddressesMax } from './claims.ts';

/** The frames that would point a neighbour's cache entry for an address at their sender: ARP, solicitations and advertisements. */
function announcementsOf(address: string): FramePattern[] {
  const bytes = addressBytes(address);
  if (familyOf(address) === 'ipv4') return [[arp, [28, bytes]]];
  const icmp = [ipv6, byteAt(20, protocols.icmpv6)];
  return [
    [...icmp, byteAt(54, 135), [22, bytes]],
    [...icmp, byteAt(54, 136), [62, bytes]],
  ];
}

/** One container's interface on an overlay, with the addresses that the container has added to it. */
export class LocalInterface {
  readonly record: EndpointRecord;
  /** Stops watching, and so lets the container's namespace end. */
  readonly stop: () => void;
  added: readonly string[] = [];
  readonly #path: string;
  #isChanged = true;
  /** The filter's addresses and the index of its bridge port. Undefined while unknown, because an earlier agent may have left a filter. */
  #silenced: { readonly index: number; readonly addresses: readonly string[] } | undefined;

  constructor(clock: Clock, namespacePath: string, record: EndpointRecord, onChange: () => void) {
    this.record = record;
    this.#path = namespacePath;
    const groups = [multicastGroup.address4, multicastGroup.address6];
    this.stop = kernelChanges(clock, { namespacePath, groups }).subscribe(() => {
      this.#isChanged = true;
      onChange();
    });
  }

  /** Updates `added`, if the kernel has reported a change. */
  async read(): Promise<void> {
    if (!this.#isChanged) return;
    this.#isChanged = false;
    try {
      using netlink = Netlink.open(this.#path);
      const own = addressesOf(innerOf(this.record)).map(canonical);
      const [links, addresses] = await Promise.all([readLinks(netlink), readAddresses(netlink)]);
      const link = links.find(({ name }) => name === this.record.endpoint.device);
      this.added = addresses
        .filter(({ index }) => index === link?.index)
        .map(({ address }) => canonical(withoutPrefixLength(address)))
        .filter((address) => !own.includes(address) && !address.startsWith('fe80:'))
        .slice(0, addedAddressesMax);
    } catch (error) {
      this.#isChanged = true;
      throw error;
    }
  }

  /** Blocks the container's announcements of exactly these addresses. Returns the newly blocked ones. */
  async silence(overlayPath: string, addresses: readonly string[]): Promise<string[]> {
    if (addresses.length === 0 && (this.#silenced?.addresses ?? this.added).length === 0) return [];
    using netlink = Netlink.open(overlayPath);
    // The port is missing while it is replaced, and its successor starts without a filter.
    const index = await readLinkIndex(netlink, this.record.port).catch(() => undefined);
    const before = this.#silenced?.index === index ? this.#silenced?.addresses : undefined;
    if (index === undefined || isEqual(before, addresses)) return [];
    const filter = dropFrames({ index, hook: 'ingress' }, addresses.flatMap(announcementsOf));
    // If the qdisc is missing, kernels refuse its removal with either ENOENT or EINVAL.
    if (addresses.length === 0) await netlink.applyAll([removeFilterHooks(index)], ['ENOENT', 'EINVAL']);
    else await netlink.applyAll([addFilterHooks(index), filter], ['EEXIST']);
    const fresh = addresses.filter((address) => before?.includes(address) !== true);
    await flushNeighbours(netlink, overlayBridge, fresh);
    this.#silenced = { index, addresses };
    return fresh;
  }
}
