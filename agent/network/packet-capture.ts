import type { HopObservation } from '../../proto/model/index.ts';
import { AppError } from '../../proto/rpc/error.ts';
import { Netlink, PacketTap } from '../host/index.ts';
import type { Context } from './context.ts';
import { patternsOf, readPacket } from './flow.ts';
import type { Flow } from './flow.ts';
import { vxlanPortOf } from './host-plan.ts';
import { familyOf, isAddress } from './ip.ts';
import { readLinks } from './kernel.ts';

export interface CaptureRequest {
  /** Both ends by their addresses, of one family, as they stand in the packets. */
  readonly flow: Flow;
  /** Containers of this host whose own devices are watched, too. */
  readonly containers: readonly { readonly id: string; readonly namespace: string }[];
  /** Id of the network that the flow is on. */
  readonly network: string;
}

interface Post {
  readonly place: HopObservation['place'];
  readonly id: string;
  readonly namespace: string;
  readonly tap: PacketTap;
}

/** Watches where the packets of one flow pass on this host: in containers, in the network between them, and on the host's own devices. */
export class PacketCapture implements Disposable {
  readonly #flow: Flow;
  readonly #posts: Post[] = [];

  constructor(context: Context, { flow, containers, network }: CaptureRequest) {
    const { from, to } = flow;
    if (!isAddress(to) || (from !== '' && (!isAddress(from) || familyOf(from) !== familyOf(to))))
      throw new AppError('invalid', `"${from}" and "${to}" must be IP addresses of the same family`);
    this.#flow = flow;
    const overlay = context.overlays.reconciler(network);
    const places = [
      ...containers.map((container) => ({ place: 'container', ...container }) as const),
      ...(overlay === undefined ? [] : [{ place: 'network', id: network, namespace: overlay.path } as const]),
      { place: 'host', id: '', namespace: '' } as const,
    ];
    try {
      const patterns = patternsOf(flow, vxlanPortOf(context.model.cluster().self));
      for (const place of places) this.#posts.push({ ...place, tap: new PacketTap(place.namespace, patterns) });
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }

  /**
   * What was seen since the beginning, each device and way once. `port`: of the connection that matters, at the end
   * where the flow begins; 0 for any.
   */
  async read(port: number): Promise<HopObservation[]> {
    const all = await Promise.all(this.#posts.map((post) => this.#readPost(post, port)));
    return all.flat();
  }

  async #readPost({ place, id, namespace, tap }: Post, port: number): Promise<HopObservation[]> {
    using netlink = Netlink.open(namespace === '' ? undefined : namespace);
    const names = new Map((await readLinks(netlink)).map(({ index, name }) => [index, name]));
    const sightings = tap.read().flatMap(({ deviceIndex, leaving, packet }) => {
      const seen = readPacket(this.#flow, packet);
      if (seen === undefined || (port !== 0 && seen.port !== port)) return [];
      const { way, tunnelled } = seen;
      return [{ place, id, device: names.get(deviceIndex) ?? '', leaving, way, tunnelled }];
    });
    return [...new Map(sightings.map((each) => [JSON.stringify(each), each])).values()];
  }

  [Symbol.dispose](): void {
    for (const { tap } of this.#posts) tap[Symbol.dispose]();
  }
}
