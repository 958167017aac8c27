import type { FlowCounts } from '../../proto/model/health/telemetry.ts';
import { isEqual } from '../../proto/model/index.ts';
import { deleteTable, KernelError, Netlink, newTable, readCounters, removeAddresses } from '../host/index.ts';
import {
  elementsMax,
  flowRuleRequests,
  flowSet,
  flowTable,
  flowTableRequests,
  flushRuleRequests,
  forwardedBit,
  overflowSet,
  parseKey,
  sides,
  unheardCopyRequests,
} from './flow-rules.ts';
import type { Direction, Family, FlowKey, OverlayAddress, Side } from './flow-rules.ts';
import { FlowTracker, statusBit } from './flow-tracker.ts';
import { TrafficWatch } from './traffic-watch.ts';

export interface CountedFlow {
  readonly side: Side;
  /** The flow's key, which is the same object for as long as the flow stays in the table. */
  readonly key: FlowKey;
  readonly counts: FlowCounts;
  /** Set if every connection was answered, but none finished its handshake. */
  readonly isHalfOpen?: true;
  /** Set if the container forwarded some of the packets without translating their source. */
  readonly keepsSource?: true;
}

interface Entry {
  readonly key: FlowKey;
  readonly tracker: FlowTracker;
  /** The kernel's counters at the last read. */
  readonly elements: { readonly direction: Direction; readonly status: number; packets: number; bytes: number }[];
  idleReads: number;
  keepsSource: boolean;
}

const idleReadsMax = 60;
/**
 * If a container has more inbound or outbound flows than this, its flows in that direction are removed after one read that finds them idle.
 */
const crowdedFlows = elementsMax / 8;
/** The order in which the counter sets are read. Replies come first, so that an answer is never counted without its attempt. */
const directions: readonly Direction[] = ['reply', 'original'];
const statusBytes = 4;
/** Whether the kernel can look up a packet's socket, which needs the module nft_socket. If it cannot, every copy of a datagram counts. */
let findsSockets = true;

/**
 * The flow counters of one address family in one network namespace. The object keeps the namespace alive until it is disposed. Calls must
 * not overlap.
 */
export class FlowTable implements Disposable {
  readonly #netlink: Netlink;
  readonly #traffic: TrafficWatch;
  readonly #resources: DisposableStack;
  readonly #family: Family;
  /** The tracked inbound and outbound flows, by the kernel's set key without the conntrack status. */
  readonly #entries: Record<Side, Map<string, Entry>> = { outbound: new Map(), inbound: new Map() };
  #overflow = { packets: 0, attempts: 0 };
  /**
   * Whether the last read found flows. If so, the next read is not skipped, because a read can miss elements while the kernel resizes a
   * set.
   */
  #hadFlows = false;
  #overlayAddresses: readonly OverlayAddress[] = [];
  #devices: readonly string[] = [];

  constructor(namespace: string, family: Family) {
    using resources = new DisposableStack();
    this.#netlink = resources.use(Netlink.open(namespace, 'netfilter'));
    this.#traffic = resources.use(new TrafficWatch(namespace));
    this.#resources = resources.move();
    this.#family = family;
  }

  /** Creates the counting table, replacing one that an earlier agent left. */
  async install(overlayAddresses: readonly OverlayAddress[] = [], devices: readonly string[] = []): Promise<void> {
    // Delete the old table only if it exists. A deletion makes the kernel wait for an RCU grace period, which would delay a starting
    // container.
    const isPresent = await readCounters(this.#netlink, overflowSet(this.#family)).then(
      () => true,
      () => false,
    );
    const requests = [
      ...(isPresent ? [deleteTable(flowTable(this.#family))] : []),
      ...flowTableRequests(this.#family),
      ...flowRuleRequests(this.#family, overlayAddresses, devices),
    ];
    const optional = findsSockets ? unheardCopyRequests(this.#family) : [];
    try {
      await this.#netlink.transact([...requests, ...optional]);
    } catch (error) {
      if (optional.length === 0) throw error;
      await this.#netlink.transact(requests);
      if (missingKernelFeature(error) !== undefined) findsSockets = false;
    }
    [this.#overlayAddresses, this.#devices] = [overlayAddresses, devices];
  }

  /** Rewrites the rules after the container has joined or left a network. The counters are kept. */
  async update(overlayAddresses: readonly OverlayAddress[], devices: readonly string[] = []): Promise<void> {
    if (isEqual(overlayAddresses, this.#overlayAddresses) && isEqual(devices, this.#devices)) return;
    await this.#netlink.transact([
      ...flushRuleRequests(this.#family),
      ...flowRuleRequests(this.#family, overlayAddresses, devices),
    ]);
    [this.#overlayAddresses, this.#devices] = [overlayAddresses, devices];
  }

  remove(): Promise<void> {
    return this.#netlink.transact([newTable(flowTable(this.#family)), deleteTable(flowTable(this.#family))]);
  }

  /** Returns the flows' counts since the previous call. `dropped` counts the connections for which the table had no room. */
  async read(last: boolean = false): Promise<{ flows: CountedFlow[]; dropped: number }> {
    const dropped = this.#traffic.isIdle() && !last && !this.#hadFlows ? 0 : await this.#readSets();
    const flows: CountedFlow[] = [];
    this.#hadFlows = false;
    if (sides.every((side) => this.#entries[side].size === 0)) return { flows, dropped };
    for (const side of sides) {
      const incomplete = dropped > 0 && this.#mayHaveOverflowed(side);
      for (const entry of this.#entries[side].values()) {
        const { key, keepsSource } = entry;
        const { isHalfOpen } = entry.tracker;
        const counts = entry.tracker.endInterval({ last, incomplete });
        entry.idleReads = counts === undefined ? entry.idleReads + 1 : 0;
        entry.keepsSource = false;
        if (counts !== undefined)
          flows.push({ side, key, counts, ...(isHalfOpen && { isHalfOpen }), ...(keepsSource && { keepsSource }) });
      }
    }
    this.#hadFlows = flows.length > 0;
    if (!last) for (const side of sides) await this.#removeIdle(side);
    return { flows, dropped };
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }

  /**
   * Whether the counter sets of this side (inbound or outbound) may be the ones that overflowed. The sides are judged separately, so that a
   * flood of inbound clients does not hide failures of the container's own connections.
   */
  #mayHaveOverflowed(side: Side): boolean {
    const crowded = sides.filter((one) => this.#entries[one].size > crowdedFlows);
    return crowded.length === 0 || crowded.includes(side);
  }

  async #readSets(): Promise<number> {
    for (const side of sides) for (const direction of directions) await this.#readSet(side, direction);
    return this.#readOverflow();
  }

  async #readSet(side: Side, direction: Direction): Promise<void> {
    for (const { key, packets, bytes } of await readCounters(this.#netlink, flowSet(this.#family, side, direction))) {
      const entry = this.#entryOf(side, key);
      const { tracker, elements } = entry;
      const status = key.readUInt32LE(key.length - statusBytes);
      const known = elements.find((one) => one.direction === direction && one.status === status);
      const before =
        known !== undefined && known.packets <= packets && known.bytes <= bytes ? known : { packets: 0, bytes: 0 };
      tracker.add(direction, status, packets - before.packets, bytes - before.bytes);
      entry.keepsSource ||= packets > before.packets && isUntranslated(status);
      if (known === undefined) elements.push({ direction, status, packets, bytes });
      else Object.assign(known, { packets, bytes });
    }
  }

  #entryOf(side: Side, bytes: Buffer): Entry {
    const id = bytes.toString('latin1', 0, bytes.length - statusBytes);
    const known = this.#entries[side].get(id);
    if (known !== undefined) return known;
    const key = parseKey(bytes);
    const entry: Entry = {
      key,
      tracker: new FlowTracker(key.protocol),
      elements: [],
      idleReads: 0,
      keepsSource: false,
    };
    this.#entries[side].set(id, entry);
    return entry;
  }

  async #readOverflow(): Promise<number> {
    if (sides.every((side) => this.#entries[side].size === 0)) return 0;
    const [before, now] = [this.#overflow, { packets: 0, attempts: 0 }];
    for (const { key, packets } of await readCounters(this.#netlink, overflowSet(this.#family))) {
      now.packets += packets;
      if ((key.readUInt32LE() & statusBit.confirmed) === 0) now.attempts += packets;
    }
    this.#overflow = now;
    return now.packets > before.packets ? Math.max(1, now.attempts - before.attempts) : 0;
  }

  /**
   * Removes idle flows from the kernel's sets. The elements have no timeout, because an element that expired and came back between two
   * reads would look unchanged.
   */
  async #removeIdle(side: Side): Promise<void> {
    const entries = this.#entries[side];
    const limit = entries.size > crowdedFlows ? 1 : idleReadsMax;
    const idle = [...entries].filter(([, { idleReads }]) => idleReads >= limit);
    if (idle.length === 0) return;
    const requests = directions.flatMap((direction) => {
      const keys = idle.flatMap(([id, { elements }]) =>
        elements.filter((one) => one.direction === direction).map(({ status }) => elementKey(id, status)),
      );
      return removeAddresses(flowSet(this.#family, side, direction), keys);
    });
    await this.#netlink.transact(requests);
    for (const [id] of idle) entries.delete(id);
  }
}

/** Whether a status is that of a forwarded connection without SNAT. The first packet cannot tell, because SNAT follows the `forward` hook. */
function isUntranslated(status: number): boolean {
  const wanted = forwardedBit | statusBit.confirmed;
  return (status & (wanted | statusBit.sourceNat)) === wanted;
}

function elementKey(id: string, status: number): Buffer {
  const key = Buffer.alloc(id.length + statusBytes, id, 'latin1');
  key.writeUInt32LE(status, id.length);
  return key;
}

/** Says what the kernel lacks, if that is why `install` failed. */
export function missingKernelFeature(error: unknown): string | undefined {
  if (!(error instanceof KernelError && ['ENOENT', 'ENOTSUP', 'EOPNOTSUPP'].includes(error.errno))) return undefined;
  return `the kernel lacks nftables conntrack expressions or counters; load the modules nft_ct and, before Linux 5.17, nft_counter (${error.message})`;
}
