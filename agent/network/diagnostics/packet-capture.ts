import type { CaptureResult, HopObservation, PacketDrop } from '../../../proto/model/index.ts';
import { wireguardPortOf } from '../../../proto/model/network/encryption.ts';
import { AppError } from '../../../proto/rpc/error.ts';
import { Netlink, PacketTap, isNamespace } from '../../host/index.ts';
import type { Context } from '../context.ts';
import { vxlanPortOf } from '../namespaces/host-plan.ts';
import { familyOf, isAddress } from '../ip.ts';
import { readLinks } from '../namespaces/kernel.ts';
import { readDropCounters, risenCounters } from './drop-counters.ts';
import { FirewallTrace, matchOf } from './firewall-trace.ts';
import { patternsOf, readPacket, type Flow, type FlowPattern } from './flow.ts';

export interface CaptureRequest {
  readonly flow: Flow;
  /** Containers on this host in which to capture as well. */
  readonly containers: readonly { readonly id: string; readonly namespace: string }[];
  /** ID of the flow's network. */
  readonly network: string;
  /** IDs of the overlay networks whose gateways the flow may pass. */
  readonly gateways: readonly string[];
  /** Also find out why packets are dropped. This adds an nftables table until the capture ends. */
  readonly findDrops: boolean;
  /** Addresses of nodes whose WireGuard packets may carry the flow. */
  readonly encryptedPeers: readonly string[];
}

interface CapturePoint extends Pick<HopObservation, 'place' | 'id'> {
  /** The path of the network namespace, or empty for the host's. */
  readonly namespace: string;
}

/** Records where the packets of one flow pass on this host: in containers, in overlays' namespaces and on the host's interfaces. */
export class PacketCapture implements AsyncDisposable {
  readonly #patterns: readonly FlowPattern[];
  readonly #resources = new AsyncDisposableStack();
  readonly #taps = new Map<CapturePoint, PacketTap>();
  readonly #dropReaders: (() => Promise<PacketDrop[]>)[] = [];
  #hostTrace: FirewallTrace | undefined;

  private constructor(patterns: readonly FlowPattern[]) {
    this.#patterns = patterns;
  }

  static async open(context: Context, request: CaptureRequest): Promise<PacketCapture> {
    const { from, to } = request.flow;
    if (!isAddress(to) || (from !== '' && (!isAddress(from) || familyOf(from) !== familyOf(to))))
      throw new AppError('invalid', `"${from}" and "${to}" must be IP addresses of the same family`);
    const capture = new PacketCapture(patternsOf(request.flow, vxlanPortOf(context.model.cluster().self)));
    try {
      await capture.#start(context, request);
      return capture;
    } catch (error) {
      await capture[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #start(context: Context, request: CaptureRequest): Promise<void> {
    const { containers, network, gateways, findDrops, encryptedPeers } = request;
    const inOverlay = (id: string): CapturePoint[] => {
      const overlay = context.overlays.reconciler(id);
      return overlay === undefined ? [] : [{ place: 'network', id, namespace: overlay.path }];
    };
    const tunnel = context.wireguard.namespace;
    const filtered: CapturePoint[] = [
      ...containers.map((container) => ({ place: 'container', ...container }) as const),
      { place: 'host', id: '', namespace: '' },
      ...[...new Set(gateways)].flatMap(inOverlay),
    ];
    const points = [...filtered, ...(gateways.includes(network) ? [] : inOverlay(network))];
    if (tunnel !== undefined) points.push({ place: 'host', id: '', namespace: tunnel });
    const conditions = this.#patterns.map((pattern) => pattern.conditions);
    for (const point of points) this.#taps.set(point, this.#resources.use(new PacketTap(point.namespace, conditions)));
    if (!findDrops) return;
    const port = wireguardPortOf(vxlanPortOf(context.model.cluster().self));
    const matches = [...conditions.map(matchOf), ...encryptedPeers.flatMap((peer) => wireguardMatches(peer, port))];
    for (const point of filtered) await this.#watchDrops(context, point, matches);
  }

  async #watchDrops({ report }: Context, point: CapturePoint, matches: readonly string[]): Promise<void> {
    const { place, id, namespace } = point;
    const owner = place === 'network' ? { containerId: '', networkId: id } : { containerId: id };
    const isRouter = place !== 'container';
    const path = namespace || undefined;
    const trace = this.#resources.use(new FirewallTrace(path));
    await trace.start(matches).catch((error: unknown) => report('failed to trace firewall rules', { error }));
    if (path === undefined) this.#hostTrace = trace;
    const before = await readDropCounters(path, isRouter);
    this.#dropReaders.push(async () => {
      if (path !== undefined && !isNamespace(path)) return [];
      const counted = risenCounters(before, await readDropCounters(path, isRouter));
      return [...(await trace.drops()), ...counted].map((drop) => ({ ...drop, ...owner }));
    });
  }

  /** Returns the hops and drops that were captured. `port` selects one connection by its client port, and 0 selects all connections. */
  async read(port: number): Promise<CaptureResult> {
    const hops = await Promise.all([...this.#taps].map(([point, tap]) => this.#readTap(point, tap, port)));
    const drops = await Promise.all(this.#dropReaders.map((read) => read()));
    return { hops: hops.flat(), drops: drops.flat(), sources: this.#hostTrace?.sources() ?? [] };
  }

  async #readTap({ place, id, namespace }: CapturePoint, tap: PacketTap, port: number): Promise<HopObservation[]> {
    const names = await interfaceNames(namespace);
    const packets = tap.read().flatMap(({ deviceIndex, leaving, packet }) => {
      const seen = readPacket(this.#patterns, packet);
      if (seen === undefined || (port !== 0 && seen.port !== port)) return [];
      const { way, tunnelled, target } = seen;
      return [{ place, id, device: names.get(deviceIndex) ?? '', leaving, way, tunnelled, target }];
    });
    const groups = [...Map.groupBy(packets, (each) => JSON.stringify(each)).values()];
    return groups.flatMap((group) => group.slice(0, 1).map((first) => ({ ...first, packets: group.length })));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

async function interfaceNames(namespace: string): Promise<ReadonlyMap<number, string>> {
  if (namespace !== '' && !isNamespace(namespace)) return new Map();
  using netlink = Netlink.open(namespace || undefined);
  return new Map((await readLinks(netlink)).map(({ index, name }) => [index, name]));
}

function wireguardMatches(peer: string, port: number): string[] {
  const ip = familyOf(peer) === 'ipv6' ? 'ip6' : 'ip';
  return [`${ip} saddr ${peer} udp dport ${port}`, `${ip} daddr ${peer} udp dport ${port}`];
}
