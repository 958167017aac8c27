import type { DegradedPath, PathHealth } from '../../../proto/model/index.ts';
import type { BaseContext } from '../base-context.ts';
import { findDetour } from '../detours/addressing.ts';
import { mapPaced } from '../diagnostics/map-paced.ts';
import { deadLinksOf } from './dead-links.ts';
import { PathMeter, lossSamples } from './path-meter.ts';
import { PathSchedule } from './path-schedule.ts';
import { PeerPaths } from './peer-paths.ts';
import { Timer } from '../start-reconciler.ts';
import type { WireguardReconciler } from '../wireguard/reconciler.ts';

const periodMs = 1000;
/**
 * How many rounds pass before the watched peers are chosen again. Tasks can move while the node list stays the same, and that changes which
 * peers matter most.
 */
const roundsPerUpdate = 30;
/** A refresh divides `total` probes among the paths, and gives each between `min` and `max`. */
const quickSamples = { min: 3, max: 20, total: 80 };
const testPace = { limit: 4, holdMs: 300 };

/**
 * Continuously measures reachability, loss, round-trip time and MTU on the data path to other nodes. It repairs MTU black holes, and tells
 * the model which links are dead.
 */
export class PathMonitor {
  readonly peers: PeerPaths;
  readonly #context: BaseContext;
  readonly #wireguard: WireguardReconciler;
  readonly #schedule = new PathSchedule<PathMeter>();
  readonly #timer: Timer;
  readonly #stopTimer: () => void;
  #meters: ReadonlyMap<string, PathMeter> = new Map();
  #roundsUntilUpdate = 0;
  #tunnel: WireguardReconciler['tunnel'];

  constructor(context: BaseContext, wireguard: WireguardReconciler) {
    const { cluster, peers, underlay } = context.model.changes;
    this.#context = context;
    this.peers = new PeerPaths(context.model, wireguard);
    this.#wireguard = wireguard;
    this.#timer = new Timer(context.clock);
    this.#stopTimer = this.#timer.subscribe(() => this.#round());
    const restart = (): void => {
      this.#roundsUntilUpdate = 0;
      this.#timer.start(periodMs);
    };
    for (const input of [cluster, peers, underlay]) input.subscribe(restart);
    restart();
  }

  /** The latest results for the watched paths. */
  health(): PathHealth[] {
    return this.#schedule.watched.map((meter) => this.#healthOf(meter));
  }

  /** Measures the watched paths now. */
  async refresh(): Promise<PathHealth[]> {
    this.#update();
    const { watched } = this.#schedule;
    const { min, max, total } = quickSamples;
    const count = Math.min(max, Math.max(min, Math.floor(total / watched.length)));
    await Promise.all(watched.map((meter) => meter.refresh(count)));
    return this.health();
  }

  /** Measures the paths to the given nodes now, watched or not, with a full sample. */
  async test(nodeIds: ReadonlySet<string>): Promise<PathHealth[]> {
    this.#update();
    const meters = [...this.#meters.values()].filter(({ path }) => nodeIds.has(path.nodeId));
    await mapPaced(this.#context.clock, meters, testPace, (meter) => meter.refresh(lossSamples));
    return meters.map((meter) => this.#healthOf(meter));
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

  #healthOf({ health }: PathMeter): PathHealth {
    const detour = health.state === 'down' ? findDetour(this.#context.model.detours, health) : undefined;
    return detour === undefined ? health : { ...health, detourNodeId: detour.viaId };
  }

  #round(): void {
    this.#update();
    this.#context.model.setDeadLinks(deadLinksOf(this.health()));
    if (this.#context.model.nodes.length < 2) return;
    this.#roundsUntilUpdate--;
    this.#timer.start(periodMs, 'poll');
    for (const meter of this.#schedule.nextRound()) void meter.poll();
  }

  #update(): void {
    if (this.#roundsUntilUpdate > 0 && this.#context.model.nodes.length > 1 && this.#tunnel === this.#wireguard.tunnel)
      return;
    this.#tunnel = this.#wireguard.tunnel;
    this.#roundsUntilUpdate = roundsPerUpdate;
    const before = this.#meters;
    this.#meters = new Map(
      this.peers.list().map((path) => [path.key, before.get(path.key) ?? new PathMeter(path, this.#context.clock)]),
    );
    const nodeIds = this.#context.model.states.values().flatMap((state) => state.byNode.keys());
    this.#schedule.update([...this.#meters.values()], () => new Set(nodeIds));
  }

  stop(): void {
    this.#stopTimer();
    this.peers[Symbol.dispose]();
  }
}
