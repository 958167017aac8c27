import { randomInt } from 'node:crypto';
import type { Reconciler } from '../../../proto/base/index.ts';
import type { PathHealth } from '../../../proto/model/index.ts';
import { Netlink, inNamespace, sendEchoes } from '../../host/index.ts';
import { peersById, transportOf } from '../namespaces/host-plan.ts';
import { applySteps, readNamespace } from '../namespaces/kernel.ts';
import type { NamespaceContext } from '../namespaces/namespace-reconciler.ts';
import { planNamespace } from '../namespaces/plan.ts';
import { startReconciler } from '../start-reconciler.ts';
import { tuneGatewayBridge } from '../underlay/sysctl.ts';
import { detourAddressOf, detourDevice, findDetour, type Detour } from './addressing.ts';
import { chooseDetours, endState, hasDetours } from './plan.ts';

const periodMs = 1000;
/** A detour works if any of these probes is answered, so that packet loss does not end it. */
const probes = { count: 10, waitMs: 1000 };
/** How many rounds this node's end outlasts a detour. The peer keeps using its own direction until it has noticed the link's return too. */
const lingerRounds = 10;

export interface DetourSources {
  readonly paths: { health(): readonly PathHealth[] };
  readonly wireguard: { readonly namespace: string | undefined };
}

/** Tries a detour for each dead link, and writes those that work to the model. It is idle while no link is dead. */
export class Detours {
  readonly #context: NamespaceContext;
  readonly #sources: DetourSources;
  readonly #reconciler: Reconciler;
  /** The detours for which the kernel has an end. */
  #ends: readonly (Detour & { readonly roundsLeft: number })[] = [];

  constructor(context: NamespaceContext, sources: DetourSources) {
    const { model } = context;
    const { deadLinks, cluster, peers } = model.changes;
    const matters = (): boolean => hasDetours(model.cluster()) || this.#ends.length > 0;
    const hasDeadLinks = (): boolean => model.deadLinks.clear.length + model.deadLinks.encrypted.length > 0;
    this.#context = context;
    this.#sources = sources;
    // The first run also removes the ends that an earlier agent has left.
    this.#reconciler = startReconciler(context, 'failed to set up a detour around a dead link', {
      inputs: [deadLinks.filter(matters), cluster.filter(matters), peers.filter(() => matters() && hasDeadLinks())],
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

  async #round(signal: AbortSignal): Promise<number | undefined> {
    const { model, beforePlan } = this.#context;
    await beforePlan();
    const pick = (ids: readonly string[]): string | undefined => ids[randomInt(Math.max(1, ids.length))];
    const tried = chooseDetours(model.cluster(), this.#sources.paths.health(), pick);
    // Return to a link at once, whatever happens to the other detours in this round.
    model.setDetours(model.detours.filter((detour) => findDetour(tried, detour) !== undefined));
    const lingering = hasDetours(model.cluster())
      ? this.#ends.filter((end) => findDetour(tried, end) === undefined)
      : [];
    this.#ends = [
      ...tried.map((detour) => ({ ...detour, roundsLeft: lingerRounds })),
      ...lingering
        .map((end) => ({ ...end, roundsLeft: end.roundsLeft - 1 }))
        .filter(({ roundsLeft }) => roundsLeft > 0),
    ];
    for (const encrypted of [false, true]) await this.#applyEnds(encrypted);
    const results = await Promise.all(tried.map((detour) => this.#test(detour)));
    signal.throwIfAborted();
    model.setDetours(tried.filter((_, at) => results[at]));
    return this.#ends.length > 0 ? periodMs : undefined;
  }

  async #applyEnds(encrypted: boolean): Promise<void> {
    const { model, hostNetlink, wireguardNamespace, beforeVxlan } = this.#context;
    const path = this.#namespaceOf(encrypted);
    if (path === undefined) return;
    using netlink = Netlink.open(path || undefined);
    const sockets = { netlink, hostNetlink, path, wireguardNamespace, onFloodingUnsupported: () => undefined };
    const observed = await readNamespace(sockets, { ownsLink: (name) => name === detourDevice });
    const steps = planNamespace(endState(model.cluster(), encrypted, this.#ends), observed);
    if (steps.length === 0) return;
    const isNew = steps.some((step) => step.do === 'create link');
    if (isNew) await beforeVxlan();
    const [error] = await applySteps(sockets, steps);
    // Loosen the reverse path filter, because the peer's VXLAN packets have its usual source address.
    if (isNew) inNamespace(path || undefined, () => tuneGatewayBridge(detourDevice));
    if (error !== undefined) throw error;
  }

  async #test({ nodeId, encrypted }: Detour): Promise<boolean> {
    const cluster = this.#context.model.cluster();
    const [peer, path] = [peersById(cluster.peers).get(nodeId), this.#namespaceOf(encrypted)];
    if (peer === undefined || path === undefined) return false;
    const address = detourAddressOf(peer.network, transportOf(cluster, encrypted).local);
    return (await sendEchoes(address, { ...probes, namespace: path || undefined })).received > 0;
  }

  /** The path of the namespace with a transport's VXLAN sockets. It is empty for the host's, and undefined while nothing is encrypted. */
  #namespaceOf(encrypted: boolean): string | undefined {
    return encrypted ? this.#sources.wireguard.namespace : '';
  }
}
