import { join } from 'node:path';
import type { Reconciler } from '../../../proto/base/index.ts';
import type { ObservedEncryption, ObservedPeer } from '../../../proto/model/network/encryption.ts';
import { deleteNamespace, isNamespace, multicastGroup } from '../../host/index.ts';
import type { BaseContext } from '../base-context.ts';
import { encryptsAll } from '../namespaces/host-plan.ts';
import { ensureNamespace } from '../namespaces/kernel.ts';
import { attempted, kernelChanges, reconcileDelayMs, startReconciler, whenChanged } from '../start-reconciler.ts';
import { WireguardDevice } from './device.ts';
import { NodeKeys } from './keys.ts';
import { MeshGuard } from './mesh-guard.ts';
import { LearnedEndpoints, isRecent, planPeers, tunnelState } from './plan.ts';
import type { PeerStatus, TunnelPeer, TunnelState } from './plan.ts';

/** The file name of the WireGuard network namespace in the namespaces directory. */
export const wireguardNamespace = 'wireguard';
const recheckMs = 2000;

/** Runs a WireGuard interface for as long as anything on this host is encrypted. See "Encryption" in ../README.md. */
export class WireguardReconciler {
  readonly keys: NodeKeys;
  readonly #context: BaseContext;
  readonly #path: string;
  readonly #device: WireguardDevice;
  readonly #guard: MeshGuard;
  readonly #endpoints = new LearnedEndpoints();
  readonly #reconciler: Reconciler;
  /**
   * Stops watching the WireGuard namespace, and is set while that namespace exists. The watch also detects the death of wireguard-go, which
   * removes its interface.
   */
  #unwatch: (() => void) | undefined;
  #attempted: Promise<void> | undefined;
  #tunnel: TunnelState | undefined;
  #error = '';
  #isStopped = false;

  constructor(context: BaseContext, device = 'ts-wg') {
    const { model, clock, runDirectory, namespaces } = context;
    this.#context = context;
    this.#path = join(namespaces, wireguardNamespace);
    this.#device = new WireguardDevice({ name: device, namespace: this.#path });
    this.#guard = new MeshGuard(join(runDirectory, 'mesh-guard'), clock);
    this.keys = new NodeKeys(join(runDirectory, 'wireguard-key.json'));
    this.#reconciler = startReconciler(context, 'failed to configure WireGuard; retrying', {
      reconcile: () => this.#reconcile(),
      backoff: { firstMs: 500, maxMs: recheckMs },
    });
    this.#attempted = attempted(this.#reconciler.applied());
    const { cluster, peers, underlay, network, state } = model.changes;
    const encrypted = state.filter(({ networkId }) => model.networks.get(networkId)?.encrypted === true);
    whenChanged([cluster, peers, underlay, network, encrypted], () => [
      this.#desired(),
      model.cluster().self,
    ]).subscribe(() => {
      this.#attempted = attempted(this.#reconciler.run());
    });
    if (isNamespace(this.#path)) this.openNamespace();
  }

  /** The path of the namespace that holds the interface and the sockets of encrypted VXLAN interfaces, if it exists. */
  get namespace(): string | undefined {
    return this.#unwatch === undefined ? undefined : this.#path;
  }

  /** The state that the interface was last brought to, or is being brought to. Cheap enough to poll. */
  get tunnel(): TunnelState | undefined {
    return this.#tunnel;
  }

  /** Creates the WireGuard namespace if necessary, and returns its path. The namespace has no routes until WireGuard is up. */
  openNamespace(): string {
    if (this.#unwatch !== undefined || this.#isStopped) return this.#path;
    ensureNamespace(this.#path);
    this.#unwatch = kernelChanges(this.#context.clock, {
      namespacePath: this.#path,
      groups: [multicastGroup.link, multicastGroup.address4],
      delayMs: () => reconcileDelayMs.long,
    }).subscribe(() => this.#reconciler.markDirty());
    return this.#path;
  }

  /**
   * Waits for the first attempt to apply the latest change, but not for retries. It never rejects, because encrypted traffic is simply
   * dropped after a failure, and the rest of the host must keep working.
   */
  async attempted(): Promise<void> {
    await this.#attempted;
  }

  /** Reports the state of the WireGuard interface and its peers, or undefined if nothing on this host is encrypted. */
  async observe(): Promise<ObservedEncryption | undefined> {
    const desired = this.#desired();
    if (desired === undefined) return undefined;
    const link = await this.#device.link().catch(() => undefined);
    const status = await this.#device.status().catch(() => undefined);
    const statuses = new Map(status?.peers.map((peer) => [peer.publicKey, peer]));
    const implementation = link?.kind === 'wireguard' ? 'kernel' : 'wireguard-go';
    return {
      ...desired,
      all: encryptsAll(this.#context.model.cluster()),
      implementation: link === undefined ? '' : implementation,
      error: this.#error,
      peers: desired.peers.map((peer) => observePeer(peer, statuses.get(peer.publicKey), this.#context.clock.now())),
    };
  }

  /** Stops reconciling, but leaves the WireGuard interface running. */
  stop(): void {
    this.#isStopped = true;
    void this.#reconciler.stop();
    this.#closeNamespace();
  }

  /** Ends wireguard-go and the mesh guard. The next agent starts them again. */
  async endProcesses(): Promise<void> {
    this.stop();
    await this.#reconciler.stop();
    if (isNamespace(this.#path)) await this.#device.remove();
    await this.#guard.remove();
  }

  #closeNamespace(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
  }

  #desired(): TunnelState | undefined {
    const { model } = this.#context;
    return tunnelState(model.cluster(), model.networks.values());
  }

  async #reconcile(): Promise<number | undefined> {
    const delayMs = this.#applyTunnel();
    const results = await Promise.allSettled([delayMs, this.#applyGuard()]);
    const cause: unknown = results.find((result) => result.status === 'rejected')?.reason;
    this.#error = cause instanceof Error ? cause.message : '';
    if (cause !== undefined) throw cause;
    return delayMs;
  }

  async #applyGuard(): Promise<void> {
    const { self } = this.#context.model.cluster();
    if (self?.encryption?.all === true) await this.#guard.apply(self.network);
    else await this.#guard.remove();
  }

  /** Brings the WireGuard interface to its desired state, and returns the delay until the next check. */
  async #applyTunnel(): Promise<number | undefined> {
    const own = this.#context.model.cluster().self?.encryption;
    if (own !== undefined) this.keys.follow(own);
    const desired = this.#desired();
    this.#tunnel = desired;
    if (desired === undefined) return this.#remove();
    const { privateKey, publicKey } = this.keys.active;
    this.openNamespace();
    await this.#device.ensureLink(desired);
    const status = await this.#device.status();
    const others = desired.peers.filter((peer) => peer.publicKey !== publicKey);
    const peers = this.#endpoints.resolve(others, status.peers, this.#context.clock.now());
    const isCurrent = status.publicKey === publicKey && status.port === desired.port;
    if (!isCurrent) await this.#device.reset(privateKey, desired.port);
    const changes = planPeers(peers, isCurrent ? status.peers : []);
    await this.#device.changePeers(changes);
    // Check again soon after configuring peers, to learn their endpoints.
    return changes.set.length > 0 ? recheckMs : reconcileDelayMs.audit;
  }

  async #remove(): Promise<undefined> {
    if (this.#unwatch === undefined) return;
    await this.#device.remove();
    if (this.#desired() !== undefined) return;
    this.#closeNamespace();
    deleteNamespace(this.#path);
  }
}

function observePeer({ publicKey, ...peer }: TunnelPeer, status: PeerStatus | undefined, nowMs: number): ObservedPeer {
  const { endpoint = peer.endpoint, lastHandshakeAtMs = 0, receivedBytes = 0, sentBytes = 0 } = status ?? {};
  const handshake = isRecent(lastHandshakeAtMs, nowMs) ? 'ok' : 'failed';
  return {
    ...peer,
    endpoint,
    lastHandshakeAtMs,
    receivedBytes,
    sentBytes,
    handshake: publicKey === '' ? 'no key' : handshake,
  };
}
