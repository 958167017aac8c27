import type { DegradedPath, PathHealth } from '../../proto/model/index.ts';
import { DebounceTimer } from './debounce-timer.ts';
import type { NetworkModel } from './model.ts';
import { PathMeter, lossSamples } from './path-meter.ts';
import { PathSchedule } from './path-schedule.ts';
import { PeerPaths } from './peer-paths.ts';
import type { WireguardReconciler } from './wireguard/reconciler.ts';

const periodMs = 1000;
/** Tasks move without a change of nodes, which changes the peers that matter most. */
const roundsPerUpdate = 30;
const quickSamples = 20;
const concurrentPathsMax = 64;

/** Continuously measures reachability, loss, round-trip time and MTU on the data path to other nodes, and repairs MTU black holes. */
export class PathMonitor implements Disposable {
  readonly peers: PeerPaths;
  readonly #model: NetworkModel;
  readonly #wireguard: WireguardReconciler;
  readonly #schedule = new PathSchedule<PathMeter>();
  readonly #timer = new DebounceTimer(() => this.#round());
  #meters: ReadonlyMap<string, PathMeter> = new Map();
  #roundsUntilUpdate = 0;
  #tunnel: WireguardReconciler['tunnel'];

  constructor(model: NetworkModel, wireguard: WireguardReconciler) {
    this.#model = model;
    this.peers = new PeerPaths(model, wireguard);
    this.#wireguard = wireguard;
  }

  /** Call when nodes or the host's interfaces have changed. */
  measure(): void {
    this.#roundsUntilUpdate = 0;
    this.#timer.within(periodMs);
  }

  /** The latest results for the watched paths. */
  health(): PathHealth[] {
    return this.#schedule.watched.map(({ health }) => health);
  }

  /** Measures the watched paths now. */
  async refresh(): Promise<PathHealth[]> {
    this.#update();
    await Promise.all(this.#schedule.watched.map((meter) => meter.refresh(quickSamples)));
    return this.health();
  }

  /** Measures the paths to the given nodes now, watched or not, with a full sample. */
  async test(nodeIds: ReadonlySet<string>): Promise<PathHealth[]> {
    this.#update();
    const meters = [...this.#meters.values()].filter(({ path }) => nodeIds.has(path.nodeId));
    for (let start = 0; start < meters.length; start += concurrentPathsMax)
      await Promise.all(meters.slice(start, start + concurrentPathsMax).map((meter) => meter.refresh(lossSamples)));
    return meters.map(({ health }) => health);
  }

  /** Watched paths that are down, or whose MTU is below the interface's. */
  degraded(): DegradedPath[] {
    return this.#schedule.watched
      .flatMap(({ path, health: { vtep, state, mtu = Infinity } }) => {
        if (state === 'down') return [{ vtep, mtu: 0 }];
        return mtu < path.interfaceMtu ? [{ vtep, mtu }] : [];
      })
      .toSorted((a, b) => a.vtep.localeCompare(b.vtep));
  }

  #round(): void {
    this.#update();
    if (this.#model.nodes.length < 2) return;
    this.#roundsUntilUpdate--;
    this.#timer.within(periodMs);
    for (const meter of this.#schedule.nextRound()) void meter.poll();
  }

  #update(): void {
    if (this.#roundsUntilUpdate > 0 && this.#model.nodes.length > 1 && this.#tunnel === this.#wireguard.tunnel) return;
    this.#tunnel = this.#wireguard.tunnel;
    this.#roundsUntilUpdate = roundsPerUpdate;
    const before = this.#meters;
    this.#meters = new Map(this.peers.list().map((path) => [path.key, before.get(path.key) ?? new PathMeter(path)]));
    const nodeIds = this.#model.states.values().flatMap((state) => state.byNode.keys());
    this.#schedule.update([...this.#meters.values()], () => new Set(nodeIds));
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.peers[Symbol.dispose]();
  }
}
