import type { DegradedPath } from '../../proto/model/index.ts';
import { PathProbe, answersEcho, notePathMtu, pathMtu } from '../host/index.ts';
import { DebounceTimer } from './debounce-timer.ts';
import { vxlanPortOf } from './host-plan.ts';
import type { NetworkModel } from './model.ts';

/** The kernel forgets after ten minutes what a path carries. */
const periodMs = 4 * 60_000;

const waitLimitMs = 1000;
/** Every IPv4 path carries this much (RFC 791). */
const mtuMin = 576;

/**
 * Measures what the paths to the other hosts carry. Where that is less than this host's device does, the tunnels' kernel tells containers
 * so, for each destination by itself.
 */
export class PathMonitor implements Disposable {
  readonly #model: NetworkModel;
  readonly #probe = new PathProbe();
  readonly #alarm = new DebounceTimer(() => this.measure());
  #searching = false;
  #ended = false;

  constructor(model: NetworkModel) {
    this.#model = model;
  }

  measure(): void {
    const port = vxlanPortOf(this.#model.cluster().self);
    for (const vtep of this.#others()) this.#probe.send(vtep, port, this.#model.underlayMtu);
    this.#alarm.within(periodMs);
    // Without a free socket it waits for the next time.
    this.#search().catch(() => undefined);
  }

  /** One after the other: most answer at once, and hundreds of hosts must not take as many sockets. */
  async #search(): Promise<void> {
    const { self } = this.#model.cluster();
    if (this.#searching || self === undefined) return;
    this.#searching = true;
    try {
      for (const vtep of this.#others())
        if (!this.#ended && !vtep.includes(':')) await this.#findLoss(this.#model.localVtep, vtep);
    } finally {
      this.#searching = false;
    }
  }

  /**
   * Some routers drop large packets without a word, and so do switches that take smaller frames than the hosts send.
   * Where only small ones are answered we look for the largest that passes, and tell the kernel in the router's place.
   */
  async #findLoss(own: string, vtep: string): Promise<void> {
    const passes = (bytes: number): Promise<boolean> => answersEcho(vtep, waitLimitMs, { bytes });
    let [good, bad] = [mtuMin, this.#model.underlayMtu];
    // Asked twice, for any packet may be lost.
    if ((await passes(bad)) || !(await passes(good)) || (await passes(bad))) return;
    while (bad - good > 1) {
      const middle = (good + bad) >> 1;
      if (await passes(middle)) good = middle;
      else bad = middle;
    }
    notePathMtu(own, vtep, good);
  }

  /** Other hosts to which less gets through at once than this host's device could send, or nothing. */
  async poor(): Promise<DegradedPath[]> {
    const { peers } = this.#model.cluster();
    const all = peers
      .filter(({ network }) => network.vtepAddress !== '' && network.ingressIpv4 !== '')
      .map(async ({ network: { vtepAddress: vtep, ingressIpv4 } }) => {
        // Through the tunnel, as containers go: the hosts themselves may well reach each other while its port is closed.
        return { vtep, mtu: (await answersEcho(ingressIpv4, waitLimitMs)) ? mtuOf(vtep) : 0 };
      });
    return (await Promise.all(all)).filter(({ mtu }) => mtu < this.#model.underlayMtu);
  }

  #others(): string[] {
    return this.#model.cluster().peers.flatMap(({ network }) => network.vtepAddress || []);
  }

  [Symbol.dispose](): void {
    this.#ended = true;
    this.#alarm[Symbol.dispose]();
    this.#probe[Symbol.dispose]();
  }
}

function mtuOf(vtep: string): number {
  try {
    return pathMtu(vtep);
  } catch {
    // Without a route nothing is known of the path.
    return Infinity;
  }
}
