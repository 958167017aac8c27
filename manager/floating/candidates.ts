import type { Clock } from '../../proto/base/index.ts';
import type { FloatingRenewal } from '../../proto/gen/tallship/v1/FloatingRenewal.ts';
import type { FloatingReport } from '../../proto/gen/tallship/v1/FloatingReport.ts';
import type { FloatingIp } from '../../proto/model/routes/floating-ip.ts';
import { isBarred, shouldEvacuate } from '../../proto/model/health/conditions.ts';
import type { Node } from '../../proto/model/index.ts';
import { ingressSettingsOf, isIngressNode } from '../../proto/model/routes/ingress-settings.ts';
import { isShuttingDown } from '../../proto/model/cluster/shutdown.ts';
import type { View } from '../store/index.ts';
import { restartLeaseMs, type Obstacle } from './plan.ts';

/** A node stops being a candidate for floating IPs when its next renewal request is this late. */
const overdueMs = 2000;

export function hostnameOf(view: View, nodeId: string): string {
  return view.get('NODE', nodeId)?.description.hostname || nodeId;
}

export function ingressNodes(view: View): Node[] {
  return view.list('NODE').filter((node) => isIngressNode(node, ingressSettingsOf(view)));
}

/** Returns why a node may not hold any floating IP, or undefined if it may. */
export function exclusionOf(view: View, nodeId: string): string | undefined {
  const node = view.get('NODE', nodeId);
  if (node === undefined || node.status.hasLeft === true) return 'it has left the cluster';
  if (node.spec.availability === 'DRAIN') return 'it is drained';
  return isIngressNode(node, ingressSettingsOf(view)) ? undefined : 'it is not an ingress node';
}

/**
 * Tracks which nodes could hold each floating IP, based on their recent renewal requests. The data is kept only in memory, because it
 * affects availability but not safety.
 */
export class Candidates {
  readonly #clock: Clock;
  readonly #latest = new Map<string, FloatingRenewal & { readonly cancel: () => void }>();
  readonly #stopping = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#latest.size;
  }

  note(nodeId: string, renewal: FloatingRenewal, periodMs: number): void {
    this.#forget(nodeId);
    const cancel = this.#clock.after(renewal.stopping ? restartLeaseMs : periodMs + overdueMs, () =>
      this.#forget(nodeId),
    );
    this.#latest.set(nodeId, { ...renewal, cancel });
    if (renewal.stopping) this.#stopping.add(nodeId);
  }

  stop(): void {
    for (const nodeId of this.#latest.keys()) this.#forget(nodeId);
  }

  reportOf({ id, createdAtMs }: FloatingIp, nodeId: string): FloatingReport | undefined {
    return this.#latest.get(nodeId)?.reports.find((one) => one.address === id && one.createdAtMs === createdAtMs);
  }

  obstacleOf(view: View, ip: FloatingIp, nodeId: string): Obstacle | undefined {
    const obstacle = this.#ownObstacleOf(view, ip, nodeId);
    const node = view.get('NODE', nodeId);
    if (obstacle !== undefined || node === undefined || !isBarred(node)) return obstacle;
    // Compare only with the nodes that could take this address, because a sick holder is better than none.
    const able = [...this.#latest.keys()].filter(
      (id) => this.reportOf(ip, id) !== undefined && this.#ownObstacleOf(view, ip, id) === undefined,
    );
    const peers = able.flatMap((id) => view.get('NODE', id) ?? []);
    return shouldEvacuate(node, peers) ? { reason: 'it is sick', isTolerable: true } : undefined;
  }

  /** The obstacle that does not depend on the other nodes. */
  #ownObstacleOf(view: View, ip: FloatingIp, nodeId: string): Obstacle | undefined {
    const report = this.reportOf(ip, nodeId);
    const reason = exclusionOf(view, nodeId) ?? report?.obstacle;
    if (reason) return { reason, isTolerable: false };
    if (isShuttingDown(view.get('NODE', nodeId))) return { reason: 'it is shutting down', isTolerable: true };
    if (this.#stopping.has(nodeId)) return { reason: 'its agent is stopping', isTolerable: true };
    return report?.proxyError ? { reason: report.proxyError, isTolerable: true } : undefined;
  }

  canHold(view: View, ip: FloatingIp, nodeId: string): boolean {
    return this.reportOf(ip, nodeId) !== undefined && this.obstacleOf(view, ip, nodeId) === undefined;
  }

  hasOther(view: View, ip: FloatingIp, nodeId: string): boolean {
    return [...this.#latest.keys()].some((id) => id !== nodeId && this.canHold(view, ip, id));
  }

  /**
   * Whether the Raft quorum is about to be lost because the agents of voting managers are stopping. A manager stops together with its
   * agent.
   */
  isQuorumEnding(view: View): boolean {
    if (![...this.#stopping].some((id) => view.get('NODE', id)?.manager?.voter === true)) return false;
    const voters = view.list('NODE').filter(({ manager }) => manager?.voter === true);
    const remaining = voters.filter(({ id, status }) => status.state === 'READY' && !this.#stopping.has(id));
    return remaining.length <= voters.length / 2;
  }

  #forget(nodeId: string): void {
    this.#latest.get(nodeId)?.cancel();
    this.#latest.delete(nodeId);
    this.#stopping.delete(nodeId);
  }
}
