import { randomInt } from 'node:crypto';
import type { Reconciler } from '../../../proto/base/index.ts';
import type { PathHealth } from '../../../proto/model/index.ts';
import { Netlink, VxlanProbe, inNamespace, sendEchoes } from '../../host/index.ts';
import { familyOf } from '../ip.ts';
import { peersById, transportOf, vxlanPortOf } from '../namespaces/host-plan.ts';
import { applySteps, readNamespace } from '../namespaces/kernel.ts';
import type { NamespaceContext } from '../namespaces/namespace-reconciler.ts';
import { emptyNamespace, planNamespace, type NamespaceState } from '../namespaces/plan.ts';
import { reconcileDelayMs, startReconciler, whenChanged } from '../start-reconciler.ts';
import { tuneGatewayBridge } from '../underlay/sysctl.ts';
import { detourAddressOf, detourDevice, detourMacOf, detourVnis, findDetour, type Detour } from './addressing.ts';
import { chooseDetours, endState, hasDetours, pathsIn, transportsOf } from './plan.ts';

const periodMs = 1000;
/** A detour works if any of these probes is answered, so that packet loss does not end it. */
const probes = { count: 10, waitMs: 1000 };

export interface DetourSources {
  readonly paths: { health(): readonly PathHealth[] };
  readonly wireguard: { readonly namespace: string | undefined };
}

/** Keeps this node's ends, tries a detour for each dead link, and writes those that work to the model. */
export class Detours {
  readonly #context: NamespaceContext;
  readonly #sources: DetourSources;
  readonly #reconciler: Reconciler;

  constructor(context: NamespaceContext, sources: DetourSources) {
    const { model } = context;
    const { deadLinks, cluster, peers, underlay, network } = model.changes;
    const summarize = (): unknown =>
      hasDetours(model.cluster()) && [
        this.#transports().map((encrypted) => endState(model.cluster(), encrypted, [])),
        pathsIn('down', model.cluster(), sources.paths.health()).map(({ nodeId, encrypted }) => [nodeId, encrypted]),
      ];
    this.#context = context;
    this.#sources = sources;
    this.#reconciler = startReconciler(context, 'failed to set up a detour around a dead link', {
      inputs: [whenChanged([deadLinks, cluster, peers, underlay, network], summarize)],
      reconcile: (signal) => this.#round(signal),
    });
  }

  applied(): Promise<void> {
    return this.#reconciler.applied();
  }

  /** Stops trying and testing, but leaves the detours in place. */
  stop(): void {
    void this.#reconciler.stop();
  }

  #transports(): boolean[] {
    const { model } = this.#context;
    return hasDetours(model.cluster()) ? transportsOf(model.cluster(), model.networks.values()) : [];
  }

  async #round(signal: AbortSignal): Promise<number | undefined> {
    const { model, beforePlan } = this.#context;
    await beforePlan();
    const [cluster, paths] = [model.cluster(), this.#sources.paths.health()];
    const pick = (ids: readonly string[]): string | undefined => ids[randomInt(Math.max(1, ids.length))];
    const tried = hasDetours(cluster) ? chooseDetours(cluster, paths, pick) : [];
    // Stop using the detours that are no longer needed before anything here can fail or wait.
    model.setDetours(model.detours.filter((detour) => findDetour(tried, detour) !== undefined));
    const results = await Promise.allSettled([false, true].map((encrypted) => this.#try(encrypted, tried)));
    signal.throwIfAborted();
    model.setDetours(results.flatMap((result) => (result.status === 'fulfilled' ? result.value : [])));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    if (!hasDetours(cluster)) return undefined;
    return pathsIn('down', cluster, paths).length > 0 ? periodMs : reconcileDelayMs.audit;
  }

  /** Sets up the detours of one transport, and returns those that work. */
  async #try(encrypted: boolean, all: readonly Detour[]): Promise<Detour[]> {
    const { model, wireguardNamespace } = this.#context;
    if (!this.#transports().includes(encrypted)) {
      const path = encrypted ? this.#sources.wireguard.namespace : '';
      if (path !== undefined) await this.#applyEnd(path, emptyNamespace);
      return [];
    }
    const [path, detours] = [encrypted ? wireguardNamespace() : '', all.filter((one) => one.encrypted === encrypted)];
    await this.#applyEnd(path, endState(model.cluster(), encrypted, detours));
    // Loosen the reverse path filter, because a peer's VXLAN packets have its usual source address. udev may have reset it.
    inNamespace(path || undefined, () => tuneGatewayBridge(detourDevice));
    const works = await Promise.all(detours.map((detour) => this.#test(detour, path)));
    return detours.filter((_, at) => works[at]);
  }

  /** `path` is that of the namespace, or empty for the host's. */
  async #applyEnd(path: string, desired: NamespaceState): Promise<void> {
    const { hostNetlink, wireguardNamespace, beforeVxlan } = this.#context;
    using netlink = Netlink.open(path || undefined);
    const sockets = { netlink, hostNetlink, path, wireguardNamespace, onFloodingUnsupported: () => undefined };
    const read = (): Promise<NamespaceState> => readNamespace(sockets, { ownsLink: (name) => name === detourDevice });
    // An interface that is created again loses its entries, which a second plan restores.
    for (let round = 0; round < 2; round++) {
      const steps = planNamespace(desired, await read());
      if (steps.length === 0) return;
      if (steps.some((step) => step.do === 'create link')) await beforeVxlan();
      const [error] = await applySteps(sockets, steps);
      if (error !== undefined) throw error;
    }
  }

  /** A clear probe is a VXLAN packet like those of the overlays, so that it meets the same rules in the peer's firewall. */
  async #test({ nodeId, encrypted }: Detour, namespace: string): Promise<boolean> {
    const cluster = this.#context.model.cluster();
    const [self, peer] = [cluster.self, peersById(cluster.peers).get(nodeId)?.network];
    if (self === undefined || peer === undefined) return false;
    const ipv4 = detourAddressOf(peer, 'ipv4');
    if (encrypted) return (await sendEchoes(ipv4, { ...probes, namespace })).received > 0;
    const { local } = transportOf(cluster, encrypted);
    const source = { vtep: local, port: vxlanPortOf(self), vni: detourVnis.toEnd, mac: detourMacOf(self.network) };
    using probe = new VxlanProbe(source);
    const target = { vtep: detourAddressOf(peer, familyOf(local)), mac: detourMacOf(peer), ipv4 };
    return (await probe.send(target, probes)).received > 0;
  }
}
