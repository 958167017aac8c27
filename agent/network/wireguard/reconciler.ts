import { join } from 'node:path';
import { KeyedLock } from '../../../proto/base/keyed-lock.ts';
import type { ObservedEncryption, ObservedPeer } from '../../../proto/model/encryption.ts';
import { isEqual } from '../../../proto/model/index.ts';
import { NetlinkNotifications, createNamespace, deleteNamespace, isNamespace, noticeGroup } from '../../host/index.ts';
import { DebounceTimer, reconcileDelayMs } from '../debounce-timer.ts';
import { encryptsAll } from '../host-plan.ts';
import type { NetworkModel } from '../model.ts';
import { WireguardDevice } from './device.ts';
import { NodeKeys } from './keys.ts';
import { MeshGuard } from './mesh-guard.ts';
import { LearnedEndpoints, isRecent, planPeers, tunnelState } from './plan.ts';
import type { PeerStatus, TunnelPeer, TunnelState } from './plan.ts';

export interface WireguardOptions {
  readonly model: NetworkModel;
  readonly runDirectory: string;
  readonly wireguardDevice?: string;
  readonly report: (message: string, details: object) => void;
}

/** The name of its file among the other namespaces. */
export const wireguardNamespace = 'wireguard';
const recheckMs = 2000;

/** Runs a WireGuard interface for as long as anything on this host is encrypted. See "Encryption" in ../README.md. */
export class WireguardReconciler implements Disposable {
  readonly keys: NodeKeys;
  readonly #options: WireguardOptions;
  readonly #path: string;
  readonly #device: WireguardDevice;
  readonly #guard: MeshGuard;
  readonly #endpoints = new LearnedEndpoints();
  readonly #lock = new KeyedLock();
  readonly #timer = new DebounceTimer(() => void this.#lock.run('', () => this.#reconcile()));
  /** Set while the namespace exists. The death of wireguard-go shows as the removal of its interface. */
  #notices: NetlinkNotifications | undefined;
  /** The inputs of the last attempt. The timer repeats a failed one. */
  #attempted: unknown;
  #tunnel: TunnelState | undefined;
  #error = '';
  #isClosed = false;

  constructor(options: WireguardOptions) {
    const { runDirectory, wireguardDevice = 'ts-wg' } = options;
    this.#options = options;
    this.#path = join(runDirectory, 'namespaces', wireguardNamespace);
    this.#device = new WireguardDevice({ name: wireguardDevice, namespace: this.#path });
    this.#guard = new MeshGuard(join(runDirectory, 'mesh-guard'));
    this.keys = new NodeKeys(join(runDirectory, 'wireguard-key.json'));
    if (isNamespace(this.#path)) this.openNamespace();
  }

  /** The path of the namespace that holds the interface and the sockets of encrypted VXLAN interfaces, if it exists. */
  get namespace(): string | undefined {
    return this.#notices === undefined ? undefined : this.#path;
  }

  /** The state that the interface was last brought to, or is being brought to. Cheap enough to poll. */
  get tunnel(): TunnelState | undefined {
    return this.#tunnel;
  }

  /** Creates the namespace if necessary. Until WireGuard is up, it has no route to anywhere. */
  openNamespace(): string {
    if (this.#notices !== undefined || this.#isClosed) return this.#path;
    if (!isNamespace(this.#path)) {
      deleteNamespace(this.#path);
      createNamespace(this.#path);
    }
    this.#notices = new NetlinkNotifications({
      namespacePath: this.#path,
      groups: [noticeGroup.link, noticeGroup.address4],
      hear: () => this.#timer.within(reconcileDelayMs.apart),
    });
    return this.#path;
  }

  /** A failure is logged and retried, not thrown: encrypted traffic is dropped meanwhile, and the rest of the host must go on. */
  ensure(): Promise<void> {
    return this.#lock.run('', async () => {
      if (!isEqual(this.#inputs(), this.#attempted)) await this.#reconcile();
    });
  }

  /** Undefined if nothing on this host is encrypted. */
  async observe(): Promise<ObservedEncryption | undefined> {
    const desired = this.#desired();
    if (desired === undefined) return undefined;
    const link = await this.#device.link().catch(() => undefined);
    const status = await this.#device.status().catch(() => undefined);
    const statuses = new Map(status?.peers.map((peer) => [peer.publicKey, peer]));
    const implementation = link?.kind === 'wireguard' ? 'kernel' : 'wireguard-go';
    return {
      ...desired,
      all: encryptsAll(this.#options.model.cluster()),
      implementation: link === undefined ? '' : implementation,
      error: this.#error,
      peers: desired.peers.map((peer) => observePeer(peer, statuses.get(peer.publicKey))),
    };
  }

  /** Leaves the interface running. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer[Symbol.dispose]();
    this.#closeNamespace();
  }

  #closeNamespace(): void {
    this.#notices?.[Symbol.dispose]();
    this.#notices = undefined;
  }

  #desired(): TunnelState | undefined {
    const { model } = this.#options;
    return tunnelState(model.cluster(), model.networks.values());
  }

  #inputs(): unknown {
    return [this.#desired(), this.#options.model.cluster().self];
  }

  async #reconcile(): Promise<void> {
    if (this.#isClosed) return;
    this.#attempted = this.#inputs();
    const results = await Promise.allSettled([this.#applyTunnel(), this.#applyGuard()]);
    const cause: unknown = results.find((result) => result.status === 'rejected')?.reason;
    const error = cause instanceof Error ? cause.message : '';
    if (error !== '' && error !== this.#error)
      this.#options.report('failed to configure WireGuard; retrying', { error });
    this.#error = error;
    if (error !== '') this.#timer.within(recheckMs);
  }

  async #applyGuard(): Promise<void> {
    const { self } = this.#options.model.cluster();
    if (self?.encryption?.all === true) await this.#guard.apply(self.network);
    else this.#guard.remove();
  }

  async #applyTunnel(): Promise<void> {
    const own = this.#options.model.cluster().self?.encryption;
    if (own !== undefined) this.keys.follow(own);
    const desired = this.#desired();
    this.#tunnel = desired;
    if (desired === undefined) return this.#remove();
    const { privateKey, publicKey } = this.keys.active;
    this.openNamespace();
    await this.#device.ensureLink(desired);
    const status = await this.#device.status();
    const others = desired.peers.filter((peer) => peer.publicKey !== publicKey);
    const peers = this.#endpoints.resolve(others, status.peers, Date.now());
    const isCurrent = status.publicKey === publicKey && status.port === desired.port;
    if (!isCurrent) await this.#device.reset(privateKey, desired.port);
    const changes = planPeers(peers, isCurrent ? status.peers : []);
    await this.#device.changePeers(changes);
    // The next pass learns the endpoints of new peers.
    this.#timer.within(changes.set.length > 0 ? recheckMs : reconcileDelayMs.unasked);
  }

  async #remove(): Promise<void> {
    if (this.#notices === undefined) return;
    await this.#device.remove();
    if (this.#desired() !== undefined) return;
    this.#closeNamespace();
    deleteNamespace(this.#path);
  }
}

function observePeer({ publicKey, ...peer }: TunnelPeer, status: PeerStatus | undefined): ObservedPeer {
  const { endpoint = peer.endpoint, lastHandshakeAtMs = 0, receivedBytes = 0, sentBytes = 0 } = status ?? {};
  const handshake = isRecent(lastHandshakeAtMs, Date.now()) ? 'ok' : 'failed';
  return {
    ...peer,
    endpoint,
    lastHandshakeAtMs,
    receivedBytes,
    sentBytes,
    handshake: publicKey === '' ? 'no key' : handshake,
  };
}
